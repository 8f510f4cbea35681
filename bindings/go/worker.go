package headrace

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"
)

// Worker describes a worker. Only Topics and Handle are required.
type Worker struct {
	Topics []string // Topics or wildcard patterns.
	// Handle runs a job in a goroutine of its own, and must return within 3 s after the context has
	// ended. The result can be a Success. An error or a panic fails the attempt.
	Handle func(ctx context.Context, job *Job) (any, error)

	Parallel  int           // The number of slots. The default is 1.
	Label     string        // The name in `headrace job show`. The default is host name:process ID.
	Grace     time.Duration // The time that running jobs get in a shutdown. The default is 30 s.
	OnConnect func()        // Is called whenever a stream has opened.
	Log       func(string)  // Is called from any goroutine. The default is the standard logger.
}

// Run runs jobs until the context ends, and then shuts down. A *GatewayError means that the gateway
// has refused the worker. Run also fails if a handler ignores the stop at the end of a shutdown.
func (w Worker) Run(ctx context.Context, client *Client) error {
	if w.Handle == nil || w.Parallel < 0 {
		return errors.New("invalid worker: set Handle, and give no negative Parallel")
	}
	if w.Parallel == 0 {
		w.Parallel = 1
	}
	if w.Label == "" {
		host, _ := os.Hostname()
		w.Label = fmt.Sprintf("%.50s:%d", host, os.Getpid())
	}
	if w.Grace == 0 {
		w.Grace = 30 * time.Second
	}
	if w.OnConnect == nil {
		w.OnConnect = func() {}
	}
	if w.Log == nil {
		w.Log = func(message string) { log.Println("headrace:", message) }
	}
	return newSession(w, client).run(ctx)
}
