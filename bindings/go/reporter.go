package headrace

import (
	"context"
	"encoding/json"
	"sync"
	"time"
)

const largestInBatch = 8192

// reporter sends reports, and applies the gateway's answers to the runs.
type reporter struct {
	session   *session
	mutex     sync.Mutex
	waiting   []*report
	isSending bool
}

type report struct {
	run    *run
	text   json.RawMessage
	answer *answer
	done   chan error
}

type answer struct {
	Stop                          []struct{ Delivery, Reason string }
	Unknown, Foreign, Unconfirmed []string
	SoftTimeLimit                 []string `json:"soft_time_limit"`
	StreamClosed                  bool     `json:"stream_closed"`
}

func contains(names []string, name string) bool {
	for _, each := range names {
		if each == name {
			return true
		}
	}
	return false
}

func newReport(r *run, fields object) (*report, error) {
	fields["delivery"] = r.delivery
	text, err := marshal(fields)
	return &report{run: r, text: text, done: make(chan error, 1)}, err
}

// send sends one report. Small reports share a request. A large report or a checkpoint has its own
// request, because either would delay the other reports.
func (p *reporter) send(one *report, isCheckpoint bool) (*answer, error) {
	if len(one.text) > largestInBatch || isCheckpoint {
		return p.post([]*report{one}, object{})
	}
	p.mutex.Lock()
	p.waiting = append(p.waiting, one)
	if !p.isSending {
		p.isSending = true
		go p.sendBatches()
	}
	p.mutex.Unlock()
	err := <-one.done
	return one.answer, err
}

// heartbeat does duty 1. A heartbeat has its own request, which waits for no other request.
func (p *reporter) heartbeat(runs []*run, stream string, takesJobs bool) (*answer, error) {
	reports := make([]*report, len(runs))
	for index, r := range runs {
		reports[index], _ = newReport(r, object{})
	}
	body := object{}
	if stream != "" {
		body["stream"] = stream
		if !takesJobs {
			body["take_jobs"] = false
		}
	}
	return p.post(reports, body)
}

func (p *reporter) sendBatches() {
	for {
		p.mutex.Lock()
		batch := p.waiting
		p.waiting, p.isSending = nil, len(batch) > 0
		p.mutex.Unlock()
		if len(batch) == 0 {
			return
		}
		p.sendBatch(batch)
	}
}

func (p *reporter) sendBatch(batch []*report) {
	answer, err := p.post(batch, object{})
	for _, one := range batch {
		if isRefusal(err) && len(batch) > 1 {
			// One invalid report voids its whole request, so each report gets a request of its own.
			go p.sendBatch([]*report{one})
		} else {
			one.answer = answer
			one.done <- err
		}
	}
}

func (p *reporter) post(reports []*report, body object) (*answer, error) {
	texts := make([]json.RawMessage, len(reports))
	for index, one := range reports {
		texts[index] = one.text
	}
	body["reports"] = texts
	text, err := marshal(body)
	if err != nil {
		return nil, err
	}
	s, sent, got := p.session, time.Now(), &answer{}
	outgoing := request{path: "/v1/work/reports", body: text, silence: s.times.Load().stopAfter}
	if err := s.client.call(context.Background(), outgoing, got); err != nil {
		return nil, err
	}
	for _, delivery := range got.Unknown {
		s.withRun(delivery, func(r *run) { r.forget(contains(got.Foreign, delivery)) })
	}
	for _, order := range got.Stop {
		s.withRun(order.Delivery, func(r *run) { r.stop(order.Reason) })
	}
	for _, delivery := range got.SoftTimeLimit {
		s.withRun(delivery, (*run).noteSoftTimeLimit)
	}
	for _, one := range reports {
		one.run.confirm(sent)
	}
	return got, nil
}
