server.port: 8080
shop.tags: [new, "sale, today"]
logging:
  level:
    com.example.CartService: debug
shop:
  hosts: [a.example, b.example]
  routes:
    - id: cart
      filters:
        - StripPrefix=1
        - name: Retry
          args: { retries: 3, statuses: [502, 503] }
    - id: 12345678901234567890
  grid: [[1, 2], [3]]
  cors:
    "[/api/**]":
      allowed-origins: "*"
  pages: { 404: missing.html, 500: sorry.html }
  no-hosts: []
  password:
  token: ~
  pattern: "[a-z]+"
  root: ${SHOP_ROOT:c:/shop}
  greeting: " Grüße, 你好 😀 \\ "
  banner: |
    first
    #---
    server.port=1
