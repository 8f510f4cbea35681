package main

import (
	"context"

	"headrace"
)

var topics = []string{"primes.count"}

// Your work goes here. The function must return within 3 s after ctx is cancelled.
func handle(ctx context.Context, job *headrace.Job) (any, error) {
	var params struct{ Below int }
	if err := headrace.Unpack(job.Params, &params); err != nil {
		return nil, err
	}
	count := 0
	for number := 2; number < params.Below && ctx.Err() == nil; number++ {
		divisor := 2
		for divisor*divisor <= number && number%divisor != 0 {
			divisor++
		}
		if divisor*divisor > number {
			count++
		}
	}
	return count, ctx.Err()
}
