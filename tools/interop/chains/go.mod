module quord.interop/chains

go 1.26.0

// The crypto/x509 of Go 1.26.0 panics on some chains of the suite.
toolchain go1.26.8
