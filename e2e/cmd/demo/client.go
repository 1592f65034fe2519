package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

const key, value = "/service/city", "Heidelberg"

// addClient runs "client add", and returns the configuration with which an application uses the resulting files.
func (s *stage) addClient() clientv3.Config {
	s.step("add the client patroni, for the keys below /service/")
	dir := filepath.Join(s.lab.Dir(), "patroni")
	s.elastic(append([]string{"client", "add", "patroni", "--prefix=/service/", "--out=" + dir}, s.shared...)...)
	pair, pairErr := tls.LoadX509KeyPair(filepath.Join(dir, "client.pem"), filepath.Join(dir, "client-key.pem"))
	ca, caErr := os.ReadFile(filepath.Join(dir, "ca.pem"))
	password, err := os.ReadFile(filepath.Join(dir, "password"))
	if err := errors.Join(pairErr, caErr, err); err != nil {
		s.Fatalf("%v", err)
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return clientv3.Config{
		TLS:         &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}},
		Username:    "patroni",
		Password:    strings.TrimSpace(string(password)),
		DialTimeout: 5 * time.Second,
		Logger:      zap.NewNop(),
	}
}

// ask repeats the application's requests to a host until they succeed.
func (s *stage) ask(app clientv3.Config, h *cluster.Host, what string, requests func(context.Context, *clientv3.Client) error) {
	app.Endpoints = []string{"https://" + h.Addr + ":2379"}
	s.lab.WaitFor(what, func(ctx context.Context) error {
		c, err := clientv3.New(app)
		if err != nil {
			return err
		}
		defer c.Close()
		return requests(ctx, c)
	})
}

func (s *stage) write(app clientv3.Config, h *cluster.Host) {
	s.step("as patroni, write %s; a write to /other is denied", key)
	s.ask(app, h, "the writes", func(ctx context.Context, c *clientv3.Client) error {
		if _, err := c.Put(ctx, "/other", value); !errors.Is(err, rpctypes.ErrPermissionDenied) {
			return errors.Join(errors.New("/other is not denied"), err)
		}
		_, err := c.Put(ctx, key, value)
		return err
	})
}

func (s *stage) deleteAndRestore(app clientv3.Config, h *cluster.Host) {
	s.step("save a snapshot, as a timer would; then, as patroni, delete all keys below /service/")
	dir := filepath.Join(s.lab.Dir(), "backups")
	s.elastic(append([]string{"snapshot", "save", "--dir=" + dir}, s.flags(h)...)...)
	s.ask(app, h, "the deletion", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Delete(ctx, "/service/", clientv3.WithPrefix())
		return err
	})
	s.step("get them back while the cluster runs, with restore --keys=/service/")
	s.elastic(slices.Concat([]string{"restore", "--keys=/service/", "--yes"}, s.shared, []string{dir})...)
}

func (s *stage) read(app clientv3.Config, h *cluster.Host) {
	s.step("as patroni, read %s from %s", key, h.Addr)
	s.ask(app, h, "the key", func(ctx context.Context, c *clientv3.Client) error {
		got, err := c.Get(ctx, key)
		if err != nil {
			return err
		}
		hasWrittenValue := len(got.Kvs) == 1 && string(got.Kvs[0].Value) == value
		if !hasWrittenValue {
			s.Fatalf("want the key that was written, got %v", got.Kvs)
		}
		return nil
	})

	s.output(value)
}
