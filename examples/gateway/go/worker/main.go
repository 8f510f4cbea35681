// Runs jobs with handler.go, until SIGTERM or Ctrl-C.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"headrace"
)

func main() {
	client, err := headrace.NewClient(os.Getenv("GATEWAY"), os.Getenv("TOKEN"))
	if err != nil {
		log.Fatal(err)
	}
	ctx, release := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer release()
	worker := headrace.Worker{Topics: topics, Handle: handle, Parallel: 4}
	worker.OnConnect = func() { fmt.Println("waiting for jobs") }
	if err := worker.Run(ctx, client); err != nil {
		log.Fatal(err)
	}
}
