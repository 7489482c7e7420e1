import { counted } from "../../../../common/base/index.ts";
import type { ServicesAnswer, ServiceSummary } from "../../../console/api/services-types.ts";
import { Page } from "../../parts/page.tsx";
import { Filter, Pager } from "../../parts/pager.tsx";
import { Empty, Loaded } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { href, useRoute } from "../../shell/router.ts";
import { useDirectory } from "./directory.ts";
import { BrokenNotice, HealthBadges, HealthMark, instancesIn, Tags } from "./health.tsx";
import { ServicePage } from "./service.tsx";
import "./services.css";

export function ServicesView() {
  const name = useRoute().text("name");
  return name === undefined ? <ServiceList /> : <ServicePage key={name} name={name} />;
}

function ServiceList() {
  const route = useRoute();
  const params = { q: route.text("q"), offset: route.number("offset") };
  const load = useDirectory<ServicesAnswer>("/api/services", params);
  const { serviceCount = 0, counts } = load.data ?? {};
  const needs = (
    <>
      read permission for the prefix <code>services</code>
    </>
  );
  return (
    <Page
      title="Services"
      summary={
        counts &&
        serviceCount > 0 &&
        `${counted(serviceCount, "service")}, ${counted(instancesIn(counts), "instance")}`
      }
      actions={<Filter label="Filter services" placeholder="Filter by name, address or tag" />}
    >
      <Loaded load={load} needs={needs}>
        {(answer) => <Services answer={answer} />}
      </Loaded>
    </Page>
  );
}

function Services({ answer: { serviceCount, services, broken } }: { answer: ServicesAnswer }) {
  return (
    <>
      <BrokenNotice broken={broken} />
      {serviceCount === 0 && (
        <Empty
          icon="services"
          title="No service is registered"
          command="quordctl service run api 10.0.0.7:80 -- ./server"
        >
          Register a program while it runs, or let <code>quord agent</code> check its health.
        </Empty>
      )}
      {serviceCount > 0 && services.total === 0 && (
        <Empty title="No service matches">
          The filter looks at names, addresses, tags, metadata and reasons.
        </Empty>
      )}
      {services.total > 0 && (
        <Table
          label="Services"
          columns={COLUMNS}
          rows={services.items}
          rowKey={({ name }) => name}
        />
      )}
      <Pager slice={services} />
    </>
  );
}

const COLUMNS: readonly Column<ServiceSummary>[] = [
  {
    title: "Service",
    cell: ({ name, counts }) => (
      <div class="service-name">
        <HealthMark counts={counts} />
        <div>
          <a class="row-link" href={href("/services", { name })}>
            {name}
          </a>
          <div class="muted small">{counted(instancesIn(counts), "instance")}</div>
        </div>
      </div>
    ),
  },
  { title: "Health", cell: ({ counts }) => <HealthBadges counts={counts} /> },
  {
    title: "First failure",
    isOptional: true,
    cell: ({ firstFailure: failure }) =>
      failure && (
        <div class="service-failure">
          <div class="mono">{failure.address}</div>
          <div class="muted small truncate">
            <Text value={failure.reason} />
          </div>
        </div>
      ),
  },
  {
    title: "Tags",
    isOptional: true,
    cell: ({ tags }) => (
      <div class="service-tags">
        <Tags tags={tags} />
      </div>
    ),
  },
];
