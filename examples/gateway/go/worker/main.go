// Runs jobs with handler.go. The numbered duties are those of docs/reference/gateway.md#workers.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"
	"time"
)

type object = map[string]any

type Job struct {
	Delivery, ID, Topic, Payload string
	Params                       json.RawMessage
}

// Times has the seconds from the line "hello".
type Times struct {
	ReportEvery float64 `json:"report_every"`
	StopAfter   float64 `json:"stop_after"`
	LostAfter   float64 `json:"lost_after"`
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

func env(name, fallback string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return fallback
}

var errRefused = errors.New("refused")

func post(ctx context.Context, path string, body []byte) (io.ReadCloser, error) {
	url := env("GATEWAY", "http://127.0.0.1:8420") + path
	request, err := http.NewRequestWithContext(ctx, "POST", url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+os.Getenv("TOKEN"))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == 200 {
		return response.Body, nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	err = fmt.Errorf("status %d: %s", response.StatusCode, text)
	if response.StatusCode == 400 || response.StatusCode == 413 {
		err = fmt.Errorf("%w: %v", errRefused, err)
	}
	return nil, err
}

type run struct {
	Job
	Times
	stop      context.CancelFunc
	mutex     sync.Mutex
	confirmed time.Time // When the last answered heartbeat was sent.
}

func (r *run) execute(ctx context.Context) {
	done := make(chan struct{})
	defer close(done)
	go func() { // Duty 1: no heartbeat waits for the job, for the outcome or for another heartbeat.
		for {
			select {
			case <-time.After(seconds(r.ReportEvery / 2)):
				go r.heartbeat()
			case <-done:
				return
			}
		}
	}()
	// The job's line may be old, and another worker may have the job by now. So ask first.
	r.heartbeat()
	r.watchDeadline()
	var outcome object
	if ctx.Err() == nil {
		outcome = r.work(ctx)
	}
	if ctx.Err() != nil {
		outcome = object{"outcome": "handed_back"}
	}
	r.finish(outcome)
}

func (r *run) work(ctx context.Context) (outcome object) {
	defer func() {
		if cause := recover(); cause != nil {
			stack := string(debug.Stack())
			outcome = object{"outcome": "failed", "error": fmt.Sprint(cause), "traceback": stack}
		}
	}()
	result, err := handle(ctx, r.Job)
	if err != nil {
		return object{"outcome": "failed", "error": err.Error()}
	}
	return object{"outcome": "succeeded", "result": result}
}

func (r *run) heartbeat() {
	sent := time.Now()
	err := r.report(object{})
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if err == nil && sent.After(r.confirmed) {
		r.confirmed = sent
	}
}

func (r *run) sinceConfirmed() time.Duration {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return time.Since(r.confirmed)
}

// Duty 3.
func (r *run) watchDeadline() {
	if left := seconds(r.StopAfter) - r.sinceConfirmed(); left > 0 {
		time.AfterFunc(left, r.watchDeadline)
	} else {
		r.stop()
	}
}

// Repeating an outcome is safe. Without an outcome, the gateway requeues the job.
func (r *run) finish(outcome object) {
	for tries := 0; tries < 60; tries++ {
		err := r.report(outcome)
		if err == nil || r.sinceConfirmed() > seconds(r.LostAfter) {
			return
		}
		if errors.Is(err, errRefused) {
			outcome = object{"outcome": "cancelled", "error": "the outcome was " + err.Error()}
		}
		time.Sleep(time.Second)
	}
}

func (r *run) report(fields object) error {
	fields["delivery"] = r.Delivery
	body, err := json.Marshal(object{"reports": []object{fields}})
	if err != nil {
		return fmt.Errorf("%w: %v", errRefused, err)
	}
	timeout := seconds(r.StopAfter + float64(len(body))/10_000) // Allows for a slow link.
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	response, err := post(ctx, "/v1/work/reports", body)
	if err != nil {
		log.Println("cannot report:", err)
		return err
	}
	defer response.Close()
	var answer struct{ Stop, Unknown []any }
	err = json.NewDecoder(response).Decode(&answer)
	if len(answer.Stop)+len(answer.Unknown) > 0 {
		r.stop() // Duty 2.
	}
	return err
}

type readerFunc func([]byte) (int, error)

func (read readerFunc) Read(buffer []byte) (int, error) { return read(buffer) }

func readStream(ctx context.Context, running *sync.WaitGroup) error {
	ctx, drop := context.WithCancel(ctx)
	defer drop()
	times := Times{StopAfter: 6}
	silence := time.AfterFunc(seconds(times.StopAfter), drop)
	body, err := json.Marshal(object{"topics": topics, "parallel": json.Number(env("PARALLEL", "4"))})
	if err != nil {
		return err
	}
	stream, err := post(ctx, "/v1/work", body)
	if err != nil {
		return err
	}
	defer stream.Close()
	lines := json.NewDecoder(readerFunc(func(buffer []byte) (int, error) {
		// Any bytes count, because the line of a large job can take long.
		silence.Reset(seconds(times.StopAfter))
		return stream.Read(buffer)
	}))
	var runs sync.Map // By delivery.
	for {
		var line struct {
			Type string
			Job
			Times
		}
		if err := lines.Decode(&line); err != nil {
			return err
		}
		switch line.Type {
		case "hello":
			times = line.Times
			fmt.Println("waiting for jobs")
		case "job":
			jobCtx, stop := context.WithCancel(context.Background()) // A run outlasts its stream.
			r := &run{Job: line.Job, Times: times, stop: stop}
			runs.Store(r.Delivery, r)
			running.Add(1)
			go func() {
				defer running.Done()
				defer runs.Delete(r.Delivery)
				r.execute(jobCtx)
			}()
		case "stop":
			if r, found := runs.Load(line.Delivery); found {
				r.(*run).stop() // Duty 2.
			}
		}
	}
}

func main() {
	ctx, release := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer release()
	for ctx.Err() == nil {
		var running sync.WaitGroup
		log.Println("the stream has ended:", readStream(ctx, &running))
		// A new stream has slots of its own, so the runs of the old stream must end first.
		running.Wait()
		if ctx.Err() == nil {
			time.Sleep(time.Second)
		}
	}
}
