package headrace

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	tick             = 200 * time.Millisecond
	connectEvery     = time.Second
	timeForLastLines = 250 * time.Millisecond
	timeToHandBack   = 10 * time.Second
)

// session is a running worker. A session keeps a stream of jobs open, sends the heartbeats, and
// shuts down.
type session struct {
	Worker
	client    *Client
	reporter  reporter
	slots     chan struct{}
	runs      sync.Map // From the delivery to its *run.
	times     atomic.Pointer[times]
	stream    atomic.Pointer[stream] // Nil while no stream is open.
	lastBytes atomic.Pointer[time.Time]
	isClosing atomic.Bool
}

type times struct{ reportEvery, stopAfter, lostAfter time.Duration }

type stream struct {
	name string
	drop context.CancelFunc
}

// line has the keys of all types of lines.
type line struct {
	Type, Delivery, Reason, Stream string
	ID, Topic, Key, Payload        string
	Params, Kept                   object
	Headers                        map[string]string
	Attempt                        int
	PayloadBase64                  []byte  `json:"payload_base64"`
	LastAttempt                    bool    `json:"last_attempt"`
	LastError                      string  `json:"last_error"`
	ReportEvery                    float64 `json:"report_every"`
	StopAfter                      float64 `json:"stop_after"`
	LostAfter                      float64 `json:"lost_after"`
}

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }

func newSession(w Worker, client *Client) *session {
	s := &session{Worker: w, client: client, slots: make(chan struct{}, w.Parallel)}
	s.reporter.session = s
	s.times.Store(&times{seconds(2), seconds(6), seconds(9)}) // Until the line "hello".
	return s
}

func (s *session) run(ctx context.Context) error {
	// The heartbeats and the stream go on during the shutdown.
	background, end := context.WithCancel(context.Background())
	defer end()
	go s.keepTime(background)
	refused := make(chan error, 1)
	go func() { refused <- s.readStreams(background) }()
	select {
	case <-ctx.Done():
		return s.shutDown(s.Grace)
	case refusal := <-refused:
		if err := s.shutDown(0); err != nil {
			s.Log(err.Error())
		}
		return refusal
	}
}

func (s *session) shutDown(grace time.Duration) error {
	deadline := time.Now().Add(grace)
	s.isClosing.Store(true)
	s.heartbeat()
	s.Log(fmt.Sprintf("shutting down with %d running jobs", len(s.allRuns())))
	s.noteBytes()
	for ; ; time.Sleep(20 * time.Millisecond) {
		runs := s.allRuns()
		// The line of a job may still be on its way, and that job must be requeued.
		if len(runs) == 0 && time.Since(*s.lastBytes.Load()) >= timeForLastLines {
			return nil
		}
		if time.Since(deadline) > timeToHandBack {
			return fmt.Errorf("the shutdown has left %d runs that did not end in time", len(runs))
		}
		for _, r := range runs {
			if time.Now().After(deadline) {
				r.stop("closing")
			}
		}
	}
}

func (s *session) allRuns() (runs []*run) {
	s.runs.Range(func(_, r any) bool {
		runs = append(runs, r.(*run))
		return true
	})
	return runs
}

func (s *session) knownRuns() (runs []*run) {
	for _, r := range s.allRuns() {
		if !r.isUnknown.Load() {
			runs = append(runs, r)
		}
	}
	return runs
}

func (s *session) withRun(delivery string, action func(*run)) {
	if r, found := s.runs.Load(delivery); found {
		action(r.(*run))
	}
}

func (s *session) keepTime(ctx context.Context) {
	for lastHeartbeat := time.Now(); sleep(ctx, tick); {
		isDue := time.Since(lastHeartbeat) >= s.times.Load().reportEvery/2-tick/2
		if isDue {
			lastHeartbeat = time.Now()
			go s.heartbeat()
		}
		for _, r := range s.allRuns() {
			if r.checkDeadline(tick); isDue && !r.hasEnded.Load() {
				go r.sendNotes()
			}
		}
	}
}

func (s *session) heartbeat() {
	runs, open := s.knownRuns(), s.stream.Load()
	if open == nil {
		if len(runs) == 0 {
			return
		}
		open = &stream{drop: func() {}}
	}
	got, err := s.reporter.heartbeat(runs, open.name, !s.isClosing.Load())
	if err != nil {
		s.Log("a heartbeat has failed: " + err.Error())
	} else if got.StreamClosed {
		open.drop()
	}
}

// readStreams returns at the shutdown, or with the gateway's refusal of the worker.
func (s *session) readStreams(ctx context.Context) error {
	for !s.isClosing.Load() {
		began := time.Now()
		err := s.readStream(ctx)
		if s.isClosing.Load() || endsWorker(err) {
			return err
		}
		if errors.Is(err, io.EOF) || errors.Is(err, context.Canceled) {
			err = errors.New("the gateway has closed it")
		}
		s.Log("the stream has ended: " + err.Error())
		sleep(ctx, retryAfter(err, connectEvery-time.Since(began)))
	}
	return nil
}

type readerFunc func([]byte) (int, error)

func (read readerFunc) Read(buffer []byte) (int, error) { return read(buffer) }

func (s *session) noteBytes() {
	now := time.Now()
	s.lastBytes.Store(&now)
}

func (s *session) readStream(ctx context.Context) error {
	ctx, drop := context.WithCancel(ctx)
	defer drop()
	defer s.stream.Store(nil)
	deliveries := []string{}
	for _, r := range s.knownRuns() {
		deliveries = append(deliveries, r.delivery)
	}
	body, _ := marshal(object{
		"topics": s.Topics, "parallel": s.Parallel, "label": s.Label,
		"heartbeats": true, "soft_time_limit": true, "take_over": deliveries,
	})
	opening := request{path: "/v1/work?keys=plain", body: body, silence: s.times.Load().stopAfter}
	response, err := s.client.open(ctx, opening)
	if err != nil {
		return err
	}
	defer response.Close()
	lines := newDecoder(readerFunc(func(buffer []byte) (int, error) {
		defer s.noteBytes()
		return response.Read(buffer)
	}))
	for {
		next := &line{}
		if err := lines.Decode(next); err != nil {
			return err
		}
		s.receive(next, drop)
	}
}

func (s *session) receive(next *line, drop context.CancelFunc) {
	switch next.Type {
	case "hello":
		s.times.Store(&times{seconds(next.ReportEvery), seconds(next.StopAfter), seconds(next.LostAfter)})
		s.stream.Store(&stream{next.Stream, drop})
		if s.isClosing.Load() {
			go s.heartbeat()
		} else {
			s.OnConnect()
		}
	case "job":
		r := newRun(s, next)
		s.runs.Store(r.delivery, r)
		go func() {
			defer s.runs.Delete(r.delivery)
			r.execute(next)
		}()
	case "stop":
		s.withRun(next.Delivery, func(r *run) { r.stop(next.Reason) })
	case "soft_time_limit":
		s.withRun(next.Delivery, (*run).noteSoftTimeLimit)
	}
}
