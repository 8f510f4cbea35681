package headrace

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	slowestUpload = 8000             // Bytes per second, which is about the gateway's own limit.
	callSilence   = 40 * time.Second // The gateway answers 504 after 30 s.
)

// request is a POST if it has a body. The request and its response fail after a time of silence.
type request struct {
	path           string
	body           []byte
	idempotencyKey string
	silence        time.Duration
}

func newHTTPClient() *http.Client {
	return &http.Client{
		// A transport with its own dialer speaks only HTTP/1.1. With HTTP/2 to a proxy, the
		// heartbeats would share a connection with a large upload.
		Transport: &http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			DialContext:         (&net.Dialer{}).DialContext,
			MaxIdleConnsPerHost: 64,
			IdleConnTimeout:     time.Minute,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// watchedBody is a response's body that fails when no bytes arrive for too long.
type watchedBody struct {
	io.ReadCloser
	silence  time.Duration
	timer    *time.Timer
	cancel   context.CancelFunc
	isSilent atomic.Bool
}

func (b *watchedBody) Read(buffer []byte) (int, error) {
	b.timer.Reset(b.silence)
	count, err := b.ReadCloser.Read(buffer)
	return count, b.explain(err)
}

func (b *watchedBody) Close() error {
	b.timer.Stop()
	defer b.cancel()
	return b.ReadCloser.Close()
}

func (b *watchedBody) explain(err error) error {
	if err != nil && err != io.EOF && b.isSilent.Load() {
		return fmt.Errorf("the gateway was silent for %v", b.silence)
	}
	return err
}

// open returns the body of a response with the status 200. The caller closes the body.
func (c *Client) open(ctx context.Context, r request) (io.ReadCloser, error) {
	method := http.MethodGet
	if r.body != nil {
		method = http.MethodPost
	}
	outgoing, err := http.NewRequest(method, c.url+r.path, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	outgoing.Header.Set("Authorization", "Bearer "+c.token)
	if r.idempotencyKey != "" {
		outgoing.Header.Set("Idempotency-Key", r.idempotencyKey)
	}
	ctx, cancel := context.WithCancel(ctx)
	body := &watchedBody{ReadCloser: http.NoBody, silence: r.silence, cancel: cancel}
	upload := time.Duration(len(r.body)) * time.Second / slowestUpload
	body.timer = time.AfterFunc(r.silence+upload, func() {
		body.isSilent.Store(true)
		cancel()
	})
	response, err := c.http.Do(outgoing.WithContext(ctx))
	if err != nil {
		body.Close()
		return nil, body.explain(err)
	}
	body.ReadCloser = response.Body
	if response.StatusCode == http.StatusOK {
		return body, nil
	}
	defer body.Close()
	text, _ := io.ReadAll(io.LimitReader(body, 1<<16))
	return nil, newGatewayError(response, text)
}

// call makes one request, and parses the answer.
func (c *Client) call(ctx context.Context, r request, answer any) error {
	body, err := c.open(ctx, r)
	if err != nil {
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(body) // Only a connection that was read to its end is reused.
	if err != nil {
		return err
	}
	return newDecoder(bytes.NewReader(text)).Decode(answer)
}

func newDecoder(reader io.Reader) *json.Decoder {
	decoder := json.NewDecoder(reader)
	decoder.UseNumber()
	return decoder
}

// backoff returns the pause after a number of failed tries, counted from 0.
func backoff(tries int) time.Duration {
	if tries > 4 {
		return time.Second
	}
	return 50 * time.Millisecond << tries
}

// sleep returns false if the context has ended first.
func sleep(ctx context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
