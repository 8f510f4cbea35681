module primes

go 1.19

require headrace v0.0.0

replace headrace => ../../../bindings/go
