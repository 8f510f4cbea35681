// Adds a job and prints its result. Usage: producer KEY NUMBER
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"headrace"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: producer KEY NUMBER")
	}
	client, err := headrace.NewClient(os.Getenv("GATEWAY"), os.Getenv("TOKEN"))
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	added, err := client.Add(ctx, headrace.NewJob{
		Topic:          "primes.factorize",
		Params:         map[string]any{"number": json.Number(os.Args[2])},
		Options:        map[string]any{"max_attempts": 3},
		IdempotencyKey: os.Args[1],
	})
	if err != nil {
		log.Fatal(err)
	}
	factors, err := client.Result(ctx, added.ID)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(added.ID, factors)
}
