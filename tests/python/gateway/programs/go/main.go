// foreign_workers.py describes this program.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"headrace"
)

func work(client *headrace.Client, limit time.Duration) error {
	ctx, release := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer release()
	parallel, _ := strconv.Atoi(os.Getenv("PARALLEL"))
	return headrace.Worker{
		Topics: []string{os.Getenv("TOPIC")}, Handle: handle, Parallel: parallel,
		Label: os.Getenv("LABEL"), Grace: limit,
		OnConnect: func() { fmt.Println("waiting for jobs") },
	}.Run(ctx, client)
}

func add(client *headrace.Client, limit time.Duration) error {
	added, err := client.Add(context.Background(), headrace.NewJob{
		Topic: os.Getenv("TOPIC"),
		Params: object{
			"bytes": []byte{255}, "time": time.UnixMilli(1e12), "inf": math.Inf(1),
			"big": int64(math.MaxInt64), "json": object{"$ref": 6e19},
		},
		Payload: []byte{0, 255},
		Options: object{
			"max_attempts": 1, "headers": object{"$from": "é"}, "deadline": time.UnixMilli(4e12),
		},
	})
	if err != nil {
		return err
	}
	fmt.Println(added.ID)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	result, err := client.Result(ctx, added.ID)
	if err != nil {
		return err
	}
	params := object{"result": result, "types": typesOf(result.(object))}
	added, err = client.Add(ctx, headrace.NewJob{Topic: os.Getenv("TOPIC"), Params: params})
	fmt.Println(added.ID)
	return err
}

func keyless(client *headrace.Client, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	added, err := client.Add(ctx, headrace.NewJob{Topic: os.Getenv("TOPIC"), NoIdempotencyKey: true})
	if err == nil {
		fmt.Println(added.ID)
	}
	return err
}

func main() {
	client, err := headrace.NewClient(os.Getenv("GATEWAY"), os.Getenv("TOKEN"))
	if err != nil {
		log.Fatal(err)
	}
	limit, _ := time.ParseDuration(os.Getenv("MILLISECONDS") + "ms")
	mode := map[string]func(*headrace.Client, time.Duration) error{
		"work": work, "add": add, "keyless": keyless,
	}[os.Args[1]]
	var refusal *headrace.GatewayError
	var failure *headrace.JobFailedError
	switch err := mode(client, limit); {
	case err == nil:
		return
	case errors.As(err, &refusal):
		fmt.Println("refused", refusal.Status, err)
	case errors.As(err, &failure):
		fmt.Println("failed", failure.State, err)
	case errors.Is(err, context.DeadlineExceeded):
		fmt.Println("late", err)
	case errors.Is(err, headrace.ErrOutcomeUnknown):
		fmt.Println("unknown", err)
	default:
		panic(err)
	}
	os.Exit(1)
}
