spring:
  profiles:
    active: dev
    group:
      prod: [metrics]
shop:
  hosts: [a, b, c]
  maxSize: 1_000
  cache: off
  mask: 022
---
spring.config.activate.on-profile: dev
shop.hosts: localhost
---
spring:
  config:
    activate:
      on-profile: prod
shop:
  hosts: [live]
  max-size: 0x20
  cache: yes
---
spring.config.activate.on-profile: metrics & !dev
shop.metrics: true
---
spring.config.activate.on-cloud-platform: kubernetes
shop.hosts: [pod]
