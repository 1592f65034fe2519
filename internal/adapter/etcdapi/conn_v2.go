package etcdapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	clientv2 "go.etcd.io/etcd/client/v2"

	"github.com/sttts/elastic-etcd/joiner"
)

type v2Client struct{ clientv2.Client }

func (c *conns) v2Client(base string) (v2Client, error) {
	cfg := clientv2.Config{
		Endpoints:     []string{base},
		Transport:     limitedBodies{c.client.Transport},
		CheckRedirect: func(int) error { return errors.New("it redirects elsewhere") },
	}
	if c.password.check(base) == nil {
		as := c.credentials.current()
		cfg.Username, cfg.Password = as.User, as.Password
	}
	client, err := clientv2.New(cfg)
	return v2Client{client}, err
}

// add works like MembersAPI.Add of client/v2, but accepts several URLs.
func (c v2Client) add(ctx context.Context, peerURLs []string, learner bool) error {
	if learner {
		return errNoLearners
	}
	res, body, err := c.Do(ctx, v2Add(peerURLs))
	if err != nil {
		return v2Detail(err)
	}
	if res.StatusCode != http.StatusCreated {
		return fmt.Errorf("%s: %s", res.Status, bytes.TrimSpace(body[:min(len(body), 200)]))
	}
	return nil
}

var errNoLearners = errors.New("etcd 2 has no learners")

func (c v2Client) promote(context.Context, joiner.ID) error { return errNoLearners }

func (c v2Client) moveLeader(context.Context, joiner.ID) error {
	return errors.New("etcd 2 cannot transfer the leadership")
}

func (c v2Client) remove(ctx context.Context, id joiner.ID) error {
	return v2Detail(clientv2.NewMembersAPI(c.Client).Remove(ctx, id.String()))
}

func (c v2Client) update(ctx context.Context, id joiner.ID, peerURLs []string) error {
	return v2Detail(clientv2.NewMembersAPI(c.Client).Update(ctx, id.String(), peerURLs))
}

type v2Get string

// HTTPRequest implements the action of client/v2.
func (path v2Get) HTTPRequest(base url.URL) *http.Request {
	req, _ := http.NewRequest(http.MethodGet, base.JoinPath(string(path)).String(), nil)
	return req
}

type v2Add []string

// HTTPRequest implements the action of client/v2.
func (peerURLs v2Add) HTTPRequest(base url.URL) *http.Request {
	body, _ := json.Marshal(map[string][]string{"peerURLs": peerURLs}) // cannot fail: it has only strings
	req, _ := http.NewRequest(http.MethodPost, base.JoinPath("v2/members").String(), bytes.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	return req
}

// v2Detail unwraps the error of a client with one endpoint. Otherwise the text says
// only that the cluster is unavailable.
func v2Detail(err error) error {
	if several, ok := errors.AsType[*clientv2.ClusterError](err); ok && len(several.Errors) > 0 {
		err = several.Errors[len(several.Errors)-1]
	}
	if err != nil && strings.HasSuffix(err.Error(), "has no leader") { // client/v2 says this for every 500
		return errors.New("500 Internal Server Error: the server refuses the request or has no leader")
	}
	return err
}

// limitedBodies bounds response bodies, because client/v2 reads all of them.
type limitedBodies struct{ http.RoundTripper }

func (b limitedBodies) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := b.RoundTripper.RoundTrip(req)
	if err == nil {
		res.Body = http.MaxBytesReader(nil, res.Body, maxBody)
	}
	return res, err
}

// CancelRequest is required by the interface of client/v2, which never calls it.
func (b limitedBodies) CancelRequest(*http.Request) {}
