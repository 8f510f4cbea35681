package headrace

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Success is a result with more to store. The jobs and the durable events are stored with the
// success. With a Workflow instead of a Result, the job takes over the outcome of the workflow.
type Success struct {
	Result                 any
	Jobs, Events, Workflow []NewJob
}

// failure is an error that chooses the job's outcome.
type failure struct {
	outcome string
	cause   error
	after   *time.Duration
}

func (f *failure) Error() string { return fmt.Sprint(f.cause) }
func (f *failure) Unwrap() error { return f.cause }

// Retry returns an error that fails the attempt, and sets the delay before the next attempt.
func Retry(cause error, after time.Duration) error { return &failure{"failed", cause, &after} }

// GiveUp returns an error that makes the job GIVEN_UP.
func GiveUp(cause error) error { return &failure{"given_up", cause, nil} }

// Cancel returns an error that makes the job ERROR.
func Cancel(cause error) error { return &failure{"cancelled", cause, nil} }

// HandBack returns an error that requeues the job without counting an attempt.
func HandBack(after time.Duration) error {
	return &failure{"handed_back", errors.New("the handler has requeued the job"), &after}
}

// printable shortens an error or a log line.
func printable(value any) string { return fmt.Sprintf("%.16000s", fmt.Sprint(value)) }

func endedAs(outcome string, cause any) object {
	return object{"outcome": outcome, "error": printable(cause)}
}

func outcomeOfError(err error) object {
	chosen := &failure{outcome: "failed"}
	errors.As(err, &chosen)
	report := endedAs(chosen.outcome, err)
	if chosen.outcome == "handed_back" {
		delete(report, "error")
	}
	if chosen.after != nil {
		report["retry_after"] = chosen.after.Seconds()
	}
	return report
}

func outcomeOfResult(result any) object {
	success := Success{Result: result}
	switch known := result.(type) {
	case Success:
		success = known
	case *Success:
		success = *known
	}
	report, err := encodeSuccess(success)
	if err != nil {
		return endedAs("cancelled", "the result cannot be encoded: "+err.Error())
	}
	return report
}

func encodeSuccess(success Success) (object, error) {
	tree, err := encode(success.Result)
	if err != nil {
		return nil, err
	}
	result, err := marshal(tree)
	if err != nil {
		return nil, err
	}
	report := object{"outcome": "succeeded", "result": json.RawMessage(result)}
	lists := map[string][]NewJob{
		"jobs": success.Jobs, "events": success.Events, "workflow": success.Workflow,
	}
	for name, jobs := range lists {
		texts := make([]json.RawMessage, len(jobs))
		for index, job := range jobs {
			if texts[index], err = encodeJob(job); err != nil {
				return nil, err
			}
		}
		if len(texts) > 0 {
			report[name] = texts
		}
	}
	return report, nil
}
