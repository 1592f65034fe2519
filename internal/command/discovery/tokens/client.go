package tokens

import (
	"errors"
	"net/http"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// requestTimeout bounds the creation or deletion of a token.
const requestTimeout = 30 * time.Second

// serviceClient returns an HTTP client for a discovery service. It honours the proxy variables, as
// the hosts will. It follows no redirect, which could send the token or a secret to another server.
func serviceClient(files etcdapi.TLSFiles) (*http.Client, error) {
	config, err := files.Load()
	if err != nil {
		return nil, err
	}
	return &http.Client{
		Transport:     discovery.NamesProxy{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// withExitCode attaches an exit code to the error of a request that creates or deletes a token.
func withExitCode(err error) error {
	var refusal *joiner.Refusal
	var unavailable *discovery.Unavailable
	switch {
	case errors.As(err, &refusal):
		return exit.Refused(err)
	case errors.As(err, &unavailable):
		return exit.NotNow(err)
	}
	return exit.Unexpected(err)
}
