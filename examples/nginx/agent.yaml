cluster:
  endpoints: [127.0.0.1:2379]

# This part belongs on each machine that runs a service.
services:
  - name: api
    address: 127.0.0.1:8081
    check: { http: /healthz, interval: 1s }
  - name: api
    address: 127.0.0.1:8082
    check: { http: /healthz, interval: 1s }
  - name: api
    address: 127.0.0.1:8083
    check: { http: /healthz, interval: 1s }

# This part belongs on each machine that runs nginx.
templates:
  - source: nginx.conf.liquid
    target: run/nginx.conf
    prefix: shop/
    services: [api]
    check: [nginx, -t, -q, -p, run, -e, stderr, -c, "{file}"]
    # Starts nginx if it does not run. Under systemd: [systemctl, reload-or-restart, nginx]
    reload: [sh, -c, "set -- -p run -e error.log -c nginx.conf; nginx $* -s reload || nginx $*"]
