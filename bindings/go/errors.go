package headrace

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

// ErrOutcomeUnknown says that an add without an idempotency key may have happened, so a repeat can
// add a second job. Test for this error with errors.Is.
var ErrOutcomeUnknown = errors.New("the add may have happened")

// GatewayError is an answer with another status than 200.
type GatewayError struct {
	Status  int
	Code    string // An error code such as "Invalid". The code is empty if a proxy has answered.
	Message string

	retryAfter time.Duration
}

func (e *GatewayError) Error() string { return fmt.Sprintf("status %d: %s", e.Status, e.Message) }

// JobFailedError says that a job has finished in another state than SUCCEEDED.
type JobFailedError struct {
	ID, State, Message string
}

func (e *JobFailedError) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("job %s is %s", e.ID, e.State)
	}
	return fmt.Sprintf("job %s is %s: %s", e.ID, e.State, e.Message)
}

func newGatewayError(response *http.Response, body []byte) *GatewayError {
	var answer struct {
		Error struct{ Code, Message string }
	}
	if json.Unmarshal(body, &answer) != nil || answer.Error.Message == "" {
		answer.Error.Message = fmt.Sprintf("%.300s", body) // A proxy answers with HTML.
	}
	after, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	return &GatewayError{
		Status:     response.StatusCode,
		Code:       answer.Error.Code,
		Message:    answer.Error.Message,
		retryAfter: time.Duration(after) * time.Second,
	}
}

// isRefusal reports whether a repeat of the request would get the same answer.
func isRefusal(err error) bool {
	var answer *GatewayError
	return errors.As(err, &answer) && answer.Status < 500 &&
		answer.Status != http.StatusRequestTimeout && answer.Status != http.StatusTooManyRequests
}

// endsWorker excludes other refusals, because a proxy can answer 404 while its gateway restarts.
func endsWorker(err error) bool {
	var answer *GatewayError
	return errors.As(err, &answer) &&
		(answer.Status == 400 || answer.Status == 401 || answer.Status == 403)
}

// retryAfter returns the pause that the gateway has asked for, or else the fallback.
func retryAfter(err error, fallback time.Duration) time.Duration {
	var answer *GatewayError
	if errors.As(err, &answer) && answer.retryAfter > 0 {
		return answer.retryAfter
	}
	return fallback
}
