package headrace

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"
)

const addTimeout = time.Minute

var printableASCII = regexp.MustCompile(`^[ -~]+$`)

// Client adds jobs and waits for their results. Any number of goroutines can share a client.
type Client struct {
	url, token string
	http       *http.Client
}

// NewClient checks its arguments, and does not connect. The token is the secret from
// `headrace gateway token`.
func NewClient(gateway, token string) (*Client, error) {
	parsed, err := url.Parse(gateway)
	if err != nil || parsed.Host == "" || (parsed.Scheme != "http" && parsed.Scheme != "https") {
		return nil, fmt.Errorf("invalid URL %q: give the gateway's URL with http:// or https://", gateway)
	}
	token = strings.TrimSpace(token)
	if !printableASCII.MatchString(token) {
		return nil, errors.New("invalid token: give the secret from 'headrace gateway token'")
	}
	return &Client{strings.TrimRight(gateway, "/"), token, newHTTPClient()}, nil
}

// NewJob is a job to add, or a durable event of a Success.
type NewJob struct {
	Topic   string
	Params  any // A map or a struct.
	Payload []byte
	// Options has any job option by its name at the gateway, such as "max_attempts". A
	// time.Duration and a time.Time are valid values.
	Options map[string]any
	// IdempotencyKey makes a later call of Add with the same job safe. The default is random.
	IdempotencyKey string
	// NoIdempotencyKey sends no key, so the gateway can use another store. Add then repeats the
	// request only if the add has certainly not happened. Any doubt gives ErrOutcomeUnknown.
	NoIdempotencyKey bool
}

// AddedJob is the answer to an add.
type AddedJob struct {
	ID      string
	Existed bool // Another job holds the unique key, and ID names that job.
}

// Add adds (enqueues) a job. Add repeats the request after temporary failures until the context
// ends, or for 60 s if the context has no deadline. A refusal is a *GatewayError.
func (c *Client) Add(ctx context.Context, job NewJob) (AddedJob, error) {
	key := job.IdempotencyKey
	if job.NoIdempotencyKey && key != "" {
		return AddedJob{}, errors.New("invalid job: set IdempotencyKey or NoIdempotencyKey, not both")
	}
	if key == "" && !job.NoIdempotencyKey {
		random := make([]byte, 16)
		if _, err := rand.Read(random); err != nil {
			return AddedJob{}, err
		}
		key = hex.EncodeToString(random)
	}
	if key != "" && !printableASCII.MatchString(key) {
		return AddedJob{}, fmt.Errorf("invalid idempotency key %q: use printable ASCII", key)
	}
	body, err := encodeJob(job)
	if err != nil {
		return AddedJob{}, err
	}
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, addTimeout)
		defer cancel()
	}
	if job.NoIdempotencyKey {
		return c.addWithoutKey(ctx, request{path: "/v1/jobs", body: body, silence: callSilence})
	}
	late := "the add is not confirmed, but may have happened; " +
		"repeat the add with the idempotency key '" + key + "'"
	var added AddedJob
	err = c.repeat(ctx, request{"/v1/jobs", body, key, callSilence}, &added, late)
	return added, err
}

func (c *Client) addWithoutKey(ctx context.Context, r request) (added AddedJob, err error) {
	for tries := 0; ; tries++ {
		var hasConnected atomic.Bool
		trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { hasConnected.Store(true) }}
		if err = c.call(httptrace.WithClientTrace(ctx, trace), r, &added); err == nil {
			return added, nil
		}
		answer := &GatewayError{}
		isAnswer := errors.As(err, &answer)
		switch {
		case !hasConnected.Load() || answer.Status == 429 || answer.Status == 503:
		case isAnswer && answer.Status < 500:
			return AddedJob{}, err
		default:
			return AddedJob{}, fmt.Errorf("%w (%v); look for the job before you repeat an add "+
				"without an idempotency key", ErrOutcomeUnknown, err)
		}
		if !sleep(ctx, retryAfter(err, backoff(tries))) {
			return AddedJob{}, fmt.Errorf("the job was not added: %w (last error: %v)", ctx.Err(), err)
		}
	}
}

// Result waits for a job's result. The error is a *JobFailedError or a *GatewayError, or wraps
// the context's error.
func (c *Client) Result(ctx context.Context, id string) (any, error) {
	// Many proxies end a request after 60 s.
	path := "/v1/jobs/" + url.PathEscape(id) + "?keys=plain&wait=30"
	wait := request{path: path, silence: callSilence}
	var job struct {
		State, Finished, Error string
		Result                 any
	}
	for job.Finished == "" {
		if err := c.repeat(ctx, wait, &job, "job "+id+" has not finished"); err != nil {
			return nil, err
		}
	}
	if job.State != "SUCCEEDED" {
		return nil, &JobFailedError{id, job.State, job.Error}
	}
	return decodeResult(job.Result)
}

// repeat makes a request until the gateway answers or refuses. The text late describes a timeout.
func (c *Client) repeat(ctx context.Context, r request, answer any, late string) error {
	cause := ""
	for tries := 0; ; tries++ {
		err := c.call(ctx, r, answer)
		if err == nil || isRefusal(err) {
			return err
		}
		if ctx.Err() == nil {
			cause = fmt.Sprintf(" (last error: %v)", err)
		}
		if !sleep(ctx, retryAfter(err, backoff(tries))) {
			return fmt.Errorf("%s: %w%s", late, ctx.Err(), cause)
		}
	}
}
