// foreign_workers.py describes the parameters.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"os"
	"runtime"
	"strings"
	"time"

	"headrace"
)

type object = map[string]any

var journal, _ = os.OpenFile(os.Getenv("JOURNAL"), os.O_WRONLY|os.O_APPEND, 0)
var errPaper = errors.New("out of paper")

type input struct {
	Params  object `json:"params"`
	Payload []byte `json:"payload"`
}

// description has an embedded struct and fields that must be left out.
type description struct {
	input
	Headers    map[string]string `json:"headers"`
	Attempt    *int              `json:"attempt"`
	Checkpoint object            `json:"checkpoint"`
	Types      map[string]string `json:"types"`
	Empty      string            `json:"empty,omitempty"`
	Ignored    int               `json:"-"`
	private    int
}

func typesOf(values object) map[string]string {
	names := map[string]string{}
	for key, value := range values {
		names[key] = fmt.Sprintf("%T", value)
	}
	return names
}

func describe(job *headrace.Job) (any, error) {
	return description{
		input: input{job.Params, job.Payload}, Headers: job.Headers, Attempt: &job.Attempt,
		Checkpoint: job.Checkpoint, Types: typesOf(job.Params),
	}, nil
}

func number(kind any, text string) (any, error) {
	switch kind {
	case "big.Int":
		made, _ := new(big.Int).SetString(text, 10)
		return *made, nil
	case "big.Float":
		made, _ := new(big.Float).SetPrec(200).SetString(text)
		return made, nil
	case "big.Rat":
		var made big.Rat
		err := headrace.Unpack(text, &made)
		return made, err
	case "json.RawMessage":
		return json.RawMessage(text), nil
	}
	return json.Number(text), nil
}

func handle(ctx context.Context, job *headrace.Job) (any, error) {
	var params struct {
		Ticks, Size int
		Act         string
		Echo        any
	}
	if err := headrace.Unpack(job.Params, &params); err != nil {
		return nil, err
	}
	if job.Checkpoint["saved"] != nil {
		return describe(job)
	}
	for tick := 0; tick < params.Ticks; tick++ {
		fmt.Fprintln(journal, job.ID, job.Delivery, os.Getpid())
		isStopped := ctx.Err() != nil
		if params.Act == "tidy" && isStopped {
			return nil, job.SaveCheckpoint(context.Background(), object{"saved": true})
		}
		if _, err := os.Stat(journal.Name() + "." + job.ID); err == nil || isStopped {
			break
		}
		select {
		case <-job.SoftTimeLimit():
			if params.Act == "notice" {
				return "late", nil
			}
		default:
		}
		end := time.Now().Add(20 * time.Millisecond)
		for params.Act == "spin" && time.Now().Before(end) {
			job.Progress(uint64(tick), 1000)
		}
		time.Sleep(time.Until(end))
	}
	switch params.Act {
	case "describe":
		return describe(job)
	case "crash":
		os.Exit(1)
	case "quoted":
		var order struct {
			ID   int64    `json:"id,string"`
			Paid *bool    `json:"paid,omitempty,string"`
			Note string   `json:"note,string"`
			Tax  *float64 `json:"tax,string"`
		}
		err := headrace.Unpack(params.Echo, &order)
		order.ID++
		return order, err
	case "goexit":
		runtime.Goexit()
	case "fail":
		panic("out of paper")
	case "retry":
		if job.Attempt == 1 {
			return nil, headrace.Retry(errPaper, 10*time.Millisecond)
		}
		return []any{job.Attempt, job.LastError}, nil
	case "give_up":
		return nil, headrace.GiveUp(errPaper)
	case "cancel":
		return nil, fmt.Errorf("%w", headrace.Cancel(errPaper))
	case "resume":
		job.Log("halfway")
		if err := job.SaveCheckpoint(ctx, object{"saved": params.Echo}); err != nil {
			return nil, err
		}
		return nil, headrace.HandBack(10 * time.Millisecond)
	case "unencodable":
		return object{"callback": func() {}}, nil
	case "number":
		return number(params.Echo.([]any)[0], params.Echo.([]any)[1].(string))
	case "follow":
		next := headrace.NewJob{Topic: params.Echo.(string), Params: object{"from": job.ID}}
		return headrace.Success{Result: 1, Jobs: []headrace.NewJob{next}}, nil
	case "split":
		jobs := []headrace.NewJob{{Topic: job.Topic, Params: object{"act": "join"}}}
		for _, echo := range params.Echo.([]any) {
			part := headrace.NewJob{Topic: job.Topic, Params: object{"echo": echo}}
			part.Options = object{"parent": 1}
			jobs = append(jobs, part)
		}
		return headrace.Success{Workflow: jobs}, nil
	case "join":
		parts, err := job.Parts(ctx)
		var results []any
		for _, part := range parts {
			results = append(results, part.Result)
		}
		return results, err
	}
	if params.Size > 0 {
		return strings.Repeat("x", params.Size), nil
	}
	return []any{params.Echo, len(job.Payload)}, nil
}
