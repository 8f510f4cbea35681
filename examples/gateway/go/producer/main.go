// Adds a job and prints its result. Usage: producer KEY NUMBER
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"time"
)

type Job struct {
	ID, State, Finished, Error string
	Result                     json.RawMessage
}

var client = http.Client{Timeout: time.Minute}

func send(method, path, key string, body []byte) (job Job, temporary bool, err error) {
	gateway := os.Getenv("GATEWAY")
	if gateway == "" {
		gateway = "http://127.0.0.1:8420"
	}
	request, err := http.NewRequest(method, gateway+path, bytes.NewReader(body))
	if err != nil {
		return job, false, err
	}
	request.Header.Set("Authorization", "Bearer "+os.Getenv("TOKEN"))
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := client.Do(request)
	if err != nil {
		return job, true, err
	}
	defer response.Body.Close()
	if status := response.StatusCode; status != 200 {
		text, _ := io.ReadAll(response.Body)
		return job, status >= 500 || status == 429, fmt.Errorf("status %d: %s", status, text)
	}
	err = json.NewDecoder(response.Body).Decode(&job)
	return job, true, err
}

// Repeats a request after a temporary failure. The Idempotency-Key makes that safe for an add.
func call(method, path, key string, body []byte) Job {
	for tries := 1; ; tries++ {
		job, temporary, err := send(method, path, key, body)
		if err == nil {
			return job
		}
		if !temporary || tries == 10 {
			log.Fatal(err)
		}
		time.Sleep(time.Second)
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: producer KEY NUMBER")
	}
	params := map[string]any{"number": json.Number(os.Args[2])}
	body, err := json.Marshal(map[string]any{"topic": "primes.factorize", "params": params})
	if err != nil {
		log.Fatal(err)
	}
	job := call("POST", "/v1/jobs", os.Args[1], body)
	for job.Finished == "" {
		job = call("GET", "/v1/jobs/"+job.ID+"?wait=30", "", nil)
	}
	if job.State != "SUCCEEDED" {
		log.Fatalf("the job is %s: %s", job.State, job.Error)
	}
	fmt.Println(job.ID, string(job.Result))
}
