// The client of `npm run bench peers`: minio-go with its default settings, which most Go programs
// use for S3. Over plain HTTP it signs every 64 KiB of an upload. Here it never retries.
//
//	load PUT|GET|HEAD BYTES CLIENTS HOST:PORT...
//
// It stores the objects to read in a new bucket, and prints "ready". Then each line of its input
// gives the seconds of one run, and it responds with one line of JSON.
// The keys come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
package main

import (
	"bufio"
	"bytes"
	"context"
	crand "crypto/rand"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return value
}

func main() {
	method, size, clients := os.Args[1], must(strconv.Atoi(os.Args[2])), must(strconv.Atoi(os.Args[3]))
	var servers []*minio.Client
	for _, host := range os.Args[4:] {
		transport := must(minio.DefaultTransport(false))
		transport.MaxIdleConnsPerHost, transport.Proxy = clients, nil
		options := minio.Options{Creds: credentials.NewEnvAWS(), Region: "us-east-1", Transport: transport, MaxRetries: 1}
		servers = append(servers, must(minio.New(host, &options)))
	}
	ctx, bucket, body := context.Background(), fmt.Sprintf("load-%d", rand.Uint32()), make([]byte, size)
	crand.Read(body)
	must(0, servers[0].MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))

	stored := min(300, max(8, (200<<20)/size))
	put := func(server *minio.Client, key string) error {
		_, err := server.PutObject(ctx, bucket, key, bytes.NewReader(body), int64(size), minio.PutObjectOptions{})
		return err
	}
	request := func(server *minio.Client) error {
		key := strconv.Itoa(rand.IntN(stored))
		switch method {
		case "PUT":
			return put(server, fmt.Sprintf("new/%x", rand.Uint64()))
		case "HEAD":
			_, err := server.StatObject(ctx, bucket, key, minio.StatObjectOptions{})
			return err
		}
		reader, _, _, err := minio.Core{Client: server}.GetObject(ctx, bucket, key, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer reader.Close()
		if n, err := io.Copy(io.Discard, reader); err != nil || n != int64(size) {
			return fmt.Errorf("read %d of %d bytes: %v", n, size, err)
		}
		return nil
	}

	var all sync.WaitGroup
	for first := 0; first < 8 && method != "PUT"; first++ {
		all.Go(func() {
			for n := first; n < stored; n += 8 {
				must(0, put(servers[n%len(servers)], strconv.Itoa(n)))
			}
		})
	}
	all.Wait()
	fmt.Println("ready")

	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var done, failed atomic.Int64
		seconds, begin := must(strconv.ParseFloat(input.Text(), 64)), time.Now()
		for n := range clients {
			all.Go(func() {
				for time.Since(begin).Seconds() < seconds {
					if err := request(servers[n%len(servers)]); err == nil {
						done.Add(1)
					} else if failed.Add(1) == 1 {
						fmt.Fprintln(os.Stderr, err)
					}
				}
			})
		}
		all.Wait()
		fmt.Printf(`{"done": %d, "failed": %d, "seconds": %f}`+"\n", done.Load(), failed.Load(), time.Since(begin).Seconds())
	}
}
