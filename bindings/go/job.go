package headrace

import (
	"context"
	"fmt"
	"strings"
)

// Job is what a handler gets. Any goroutine can call its methods until the handler returns.
type Job struct {
	ID, Topic   string
	Delivery    string // The name of this run.
	Key         string // The ordering key.
	Params      map[string]any
	Payload     []byte
	Headers     map[string]string
	Attempt     int // The first attempt is 1.
	LastAttempt bool
	LastError   string
	Checkpoint  map[string]any // The values that earlier runs have saved.

	run *run
}

// Part is a finished part of a job in a workflow.
type Part struct {
	Index            int
	ID, State, Error string
	Result           any
}

func newJob(line *line, r *run) (*Job, error) {
	params, err := decodeMap(line.Params, "")
	if err != nil {
		return nil, err
	}
	checkpoint, err := decodeMap(line.Kept, "")
	if err != nil {
		return nil, err
	}
	payload := append([]byte(line.Payload), line.PayloadBase64...)
	for name := range params {
		if strings.HasPrefix(name, "$") {
			delete(params, name)
		}
	}
	return &Job{
		ID: line.ID, Topic: line.Topic, Delivery: line.Delivery, Key: line.Key,
		Params: params, Payload: payload, Headers: line.Headers, Checkpoint: checkpoint,
		Attempt: line.Attempt, LastAttempt: line.LastAttempt, LastError: line.LastError,
		run: r,
	}, nil
}

// SoftTimeLimit returns a channel that closes at the soft time limit. The job can still succeed.
func (j *Job) SoftTimeLimit() <-chan struct{} { return j.run.late }

// Progress does not block. The latest progress is sent about once a second, and before the
// outcome. A total of 0 means that the total is unknown.
func (j *Job) Progress(done, total uint64) { j.run.noteProgress(done, total) }

// Log adds a line to the job's log. The line is sent like the progress.
func (j *Job) Log(line string) { j.run.noteLog(printable(line)) }

// SaveCheckpoint adds the members of a map or a struct to the checkpoint, and waits until the
// store has the values. To save a checkpoint after a stop, pass a new context with a short timeout.
func (j *Job) SaveCheckpoint(ctx context.Context, values any) error {
	tree, err := encode(values)
	if err != nil {
		return err
	}
	saved := make(chan error, 1)
	go func() { saved <- j.run.saveCheckpoint(tree) }()
	select {
	case err := <-saved:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Parts reads the job's parts in a workflow.
func (j *Job) Parts(ctx context.Context) ([]Part, error) {
	var parts []Part
	for from := new(int); from != nil; {
		var page struct {
			Parts []Part
			Next  *int
		}
		path := fmt.Sprintf("/v1/work/%s/parts?keys=plain&from=%d", j.Delivery, *from)
		err := j.run.repeat(ctx, func() error {
			return j.run.session.client.call(ctx, request{path: path, silence: callSilence}, &page)
		})
		if err != nil {
			return nil, err
		}
		for _, part := range page.Parts {
			if part.Result, err = decodeResult(part.Result); err != nil {
				return nil, err
			}
			parts = append(parts, part)
		}
		from = page.Next
	}
	return parts, nil
}
