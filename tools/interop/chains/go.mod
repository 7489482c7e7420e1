module quord.interop/chains

go 1.26.0
