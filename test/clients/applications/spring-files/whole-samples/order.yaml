# No map in this file is sorted.
shop:
  rules:
    "[/staff/**]": members-only
    "[/**]": open
  pages: { 500: sorry.html, 404: missing.html }
  usual: &usual { timeout: 5s, retries: 3 }
  cart: { <<: *usual, retries: 1, attempts: [{ z: 1, "10": 2, "9": 3 }] }
  version: 1.10
  options: {}
  a/b: '["a text, not a list"]'
  greeting: Grüße
  banner: |-
    kept
---
spring.config.activate.on-profile: prod
shop.rules: { "[/staff/open/**]": open, "[/admin/**]": closed }
