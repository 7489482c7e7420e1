// A go-zero service that follows its settings, registers itself, and finds its other instances.
package main

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/zeromicro/go-zero/core/conf"
	"github.com/zeromicro/go-zero/core/discov"
	"github.com/zeromicro/go-zero/core/logx"
	"github.com/zeromicro/go-zero/rest"
	"github.com/zeromicro/go-zero/rest/httpx"
)

type config struct {
	Host      string `json:",default=127.0.0.1,env=GREETER_HOST"`
	Port      int    `json:",default=8080,env=GREETER_PORT"`
	Layer     string `json:",default=default,env=GREETER_LAYER"`
	Endpoints string `json:",default=http://127.0.0.1:2379,env=STORE_ENDPOINTS"`
	CA        string `json:",optional,env=STORE_CA"`
	Cert      string `json:",optional,env=STORE_CERT"`
	Key       string `json:",optional,env=STORE_KEY"`
	User      string `json:",optional,env=STORE_USER"`
	Password  string `json:",optional,env=STORE_PASSWORD"`
}

// record is an instance in quord's registry.
type record struct{ Addr string }

func main() {
	var c config
	logx.Must(conf.FillDefault(&c))

	// All subscribers and publishers with these endpoints share one client.
	endpoints := strings.Split(c.Endpoints, ",")
	if c.CA != "" {
		logx.Must(discov.RegisterTLS(endpoints, c.Cert, c.Key, c.CA, false))
	}
	discov.RegisterAccount(endpoints, c.User, c.Password)

	settings, err := Follow(endpoints, "greeter")
	logx.Must(err)
	instances, err := discov.NewSubscriber(endpoints, "services/greeter")
	logx.Must(err)

	var restConf rest.RestConf
	logx.Must(conf.FillDefault(&restConf))
	restConf.Name, restConf.Host, restConf.Port = "greeter", c.Host, c.Port
	server := rest.MustNewServer(restConf)
	defer server.Stop()
	server.AddRoute(rest.Route{
		Method: http.MethodGet,
		Path:   "/",
		Handler: func(w http.ResponseWriter, _ *http.Request) {
			httpx.OkJson(w, map[string]any{
				"greeting":  setting(settings.Keys(), c.Layer, "greeting"),
				"instances": addresses(instances.Values()),
			})
		},
	})

	server.StartWithOpts(func(httpServer *http.Server) {
		// net/http calls this once it listens, so a port that is taken is never registered.
		httpServer.BaseContext = func(listener net.Listener) context.Context {
			address, err := Address(listener, c.Host, endpoints[0])
			logx.Must(err)
			publish(endpoints, address)
			return context.Background()
		}
	})
}

// publish registers an address, also after a lost lease, and deregisters it on SIGTERM and SIGINT.
func publish(endpoints []string, address string) {
	self, err := json.Marshal(record{Addr: address})
	logx.Must(err)
	// Without an id, it adds a second record when its watch fails, and leaves the first one behind.
	id := discov.WithId(rand.Int64())
	logx.Must(discov.NewPublisher(endpoints, "services/greeter", string(self), id).KeepAlive())
}

// setting prefers the value in a layer to the default one.
func setting(keys map[string]string, layer, name string) string {
	if value, ok := keys["greeter/"+layer+"/"+name]; ok {
		return value
	}
	return keys["greeter/default/"+name]
}

// addresses skips invalid records, so that one of them cannot hide all instances.
func addresses(records []string) []string {
	found := []string{}
	for _, text := range records {
		var r record
		if json.Unmarshal([]byte(text), &r) == nil && r.Addr != "" {
			found = append(found, r.Addr)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}
