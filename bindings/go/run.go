package headrace

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxTries          = 60
	maxLogLines       = 1000 // Between two reports. Older lines are dropped.
	checkpointTimeout = 30 * time.Second
	timeToStop        = 3 * time.Second
)

// run is one delivery, from its line to the answer to its outcome. The numbered duties are those
// of docs/reference/gateway.md#workers.
type run struct {
	session             *session
	id, delivery        string
	ctx                 context.Context // Ends when the run must stop.
	cancel              context.CancelFunc
	late                chan struct{}
	isLate              atomic.Bool
	isUnknown, hasEnded atomic.Bool
	order               sync.Mutex // Keeps notes, checkpoints and the outcome in order.

	mutex     sync.Mutex // Guards the fields below.
	confirmed time.Time  // When the last answered report was sent, or else when the line arrived.
	progress  object
	logLines  []string
}

func newRun(s *session, line *line) *run {
	r := &run{session: s, id: line.ID, delivery: line.Delivery, confirmed: time.Now()}
	r.late = make(chan struct{})
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

func (r *run) execute(line *line) {
	defer r.cancel()
	var outcome object
	// The line may be old, and another worker may have the job by now.
	if _, err := r.report(object{}); err != nil {
		r.log("cannot start: %v", err)
	} else {
		outcome = r.work(line)
	}
	r.hasEnded.Store(true)
	if outcome == nil || r.ctx.Err() != nil {
		outcome = object{"outcome": "handed_back"}
	}
	r.sendNotes()
	r.finish(outcome)
}

// work returns the handler's outcome, or nil if the run may not start.
func (r *run) work(line *line) object {
	// A run that the gateway has forgotten still has its slot here, so a job may have to wait.
	select {
	case r.session.slots <- struct{}{}:
		defer func() { <-r.session.slots }()
	case <-r.ctx.Done():
		return nil
	}
	if r.checkDeadline(0); r.ctx.Err() != nil || r.session.isClosing.Load() {
		return nil
	}
	// The handler has a goroutine of its own, because nothing can recover from runtime.Goexit.
	ended := make(chan object)
	go func() {
		var outcome object
		defer func() {
			if outcome == nil {
				cause := recover()
				if cause == nil {
					cause = "the handler has called runtime.Goexit or panic(nil); return an error instead"
				}
				outcome = endedAs("failed", cause)
				outcome["traceback"] = printable(string(debug.Stack()))
			}
			ended <- outcome
		}()
		outcome = r.handle(line)
	}()
	return <-ended
}

func (r *run) handle(line *line) object {
	job, err := newJob(line, r)
	if err != nil {
		return endedAs("cancelled", "the job cannot be decoded: "+err.Error())
	}
	result, err := r.session.Handle(r.ctx, job)
	if err != nil {
		return outcomeOfError(err)
	}
	return outcomeOfResult(result)
}

func (r *run) finish(outcome object) {
	r.order.Lock()
	defer r.order.Unlock()
	_, err := r.report(outcome)
	if err == nil {
		return
	}
	ending := endedAs("failed", "the outcome was not delivered: "+err.Error())
	if isRefusal(err) {
		ending = endedAs("cancelled", "the outcome was refused: "+err.Error())
	}
	r.log("%s", ending["error"])
	if r.isLost() {
		return
	}
	if _, err := r.report(ending); err != nil {
		r.log("cannot end the job: %v", err)
	}
}

// stop does duty 2.
func (r *run) stop(reason string) {
	if r.hasEnded.Load() || r.ctx.Err() != nil {
		return
	}
	r.cancel()
	r.log("stopping the run (%s)", reason)
	time.AfterFunc(timeToStop, func() {
		if !r.hasEnded.Load() {
			r.log("the handler still runs %v after its stop; return when the context ends", timeToStop)
		}
	})
}

func (r *run) forget(isForeign bool) {
	if wasUnknown := r.isUnknown.Swap(true); isForeign && !wasUnknown {
		r.log("the report was dropped, because another gateway process gave out the job; " +
			"unless the gateway has restarted, send all requests of a worker to one gateway")
	}
	r.stop("lost")
}

// checkDeadline does duty 3. The margin is the time until the next check.
func (r *run) checkDeadline(margin time.Duration) {
	if r.silence()+margin >= r.session.times.Load().stopAfter {
		r.stop("lost")
	}
}

func (r *run) confirm(sent time.Time) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if sent.After(r.confirmed) {
		r.confirmed = sent
	}
}

func (r *run) silence() time.Duration {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return time.Since(r.confirmed)
}

func (r *run) isLost() bool { return r.silence() > r.session.times.Load().lostAfter }

func (r *run) noteSoftTimeLimit() {
	if !r.isLate.Swap(true) {
		close(r.late)
	}
}

func (r *run) noteProgress(done, total uint64) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.progress = object{"done": done, "total": total}
}

func (r *run) noteLog(line string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.logLines = append(r.logLines, line); len(r.logLines) > maxLogLines {
		r.logLines = r.logLines[1:]
	}
}

// sendNotes sends the progress and the log lines, after the run's earlier reports.
func (r *run) sendNotes() {
	r.order.Lock()
	defer r.order.Unlock()
	r.mutex.Lock()
	progress, lines := r.progress, r.logLines
	r.progress, r.logLines = nil, nil
	r.mutex.Unlock()
	if progress == nil && lines == nil {
		return
	}
	if _, err := r.report(object{"progress": progress, "log": lines}); err != nil {
		r.log("cannot report progress and log lines: %v", err)
	}
}

func (r *run) saveCheckpoint(tree any) error {
	deadline := time.Now().Add(checkpointTimeout)
	r.order.Lock()
	got, err := r.report(object{"keep": tree})
	r.order.Unlock()
	for err == nil && contains(got.Unconfirmed, r.delivery) {
		if time.Now().After(deadline) {
			return errors.New("the store has not confirmed the checkpoint within 30s")
		}
		time.Sleep(200 * time.Millisecond)
		got, err = r.report(object{})
	}
	if err == nil && r.isUnknown.Load() {
		return errors.New("cannot save the checkpoint: the run has ended")
	}
	return err
}

// report returns an empty answer if the gateway no longer knows the delivery.
func (r *run) report(fields object) (got *answer, err error) {
	one, err := newReport(r, fields)
	if err != nil {
		return nil, err
	}
	err = r.repeat(context.Background(), func() (err error) {
		if got = (&answer{}); !r.isUnknown.Load() {
			got, err = r.session.reporter.send(one, fields["keep"] != nil)
		}
		return err
	})
	return got, err
}

func (r *run) repeat(ctx context.Context, try func() error) error {
	for tries := 0; ; tries++ {
		err := try()
		if err == nil || isRefusal(err) || tries == maxTries || r.isLost() || ctx.Err() != nil {
			return err
		}
		if tries == 0 {
			r.log("repeating a request: %v", err)
		}
		sleep(ctx, retryAfter(err, backoff(tries)))
	}
}

func (r *run) log(format string, values ...any) {
	r.session.Log("job " + r.id + ": " + fmt.Sprintf(format, values...))
}
