// Replaces the example's handler. foreign_workers.py describes the parameters.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"
)

var topics = []string{os.Getenv("TOPIC")}
var journal, _ = os.OpenFile(os.Getenv("JOURNAL"), os.O_WRONLY|os.O_APPEND, 0)

func handle(ctx context.Context, job Job) (any, error) {
	var params struct {
		Ticks, Size int
		Act         string
		Echo        json.RawMessage
	}
	if err := json.Unmarshal(job.Params, &params); err != nil {
		return nil, err
	}
	for tick := 0; tick < params.Ticks; tick++ {
		fmt.Fprintln(journal, job.ID, job.Delivery, os.Getpid())
		if _, err := os.Stat(journal.Name() + "." + job.ID); err == nil || ctx.Err() != nil {
			break
		}
		end := time.Now().Add(20 * time.Millisecond)
		for params.Act == "spin" && time.Now().Before(end) {
		}
		time.Sleep(time.Until(end))
	}
	switch {
	case params.Act == "crash":
		os.Exit(1)
	case params.Act == "fail":
		panic("out of paper")
	case params.Size > 0:
		return strings.Repeat("x", params.Size), nil
	}
	return []any{params.Echo, len(job.Payload)}, nil
}
