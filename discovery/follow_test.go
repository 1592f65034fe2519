package discovery

import (
	"context"
	"fmt"
	"net/http"
	"testing"
)

// polls is a service that answers reads immediately, and answers a long poll with the event after
// its index, if there is one.
type polls struct{ events chan int }

func (p polls) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("wait") != "true" {
		w.Header().Set("X-Etcd-Index", "7")
		fmt.Fprint(w, `{"action":"get","node":{"key":"/t","value":"3"}}`)
		return
	}
	select {
	case <-r.Context().Done():
	case i := <-p.events:
		if after := r.URL.Query().Get("waitIndex"); after != fmt.Sprint(i) {
			http.Error(w, "polled after "+after, http.StatusBadRequest)
			return
		}
		fmt.Fprintf(w, `{"action":"create","node":{"key":"/t/a","modifiedIndex":%d}}`, i)
	}
}

func TestFollow(t *testing.T) {
	p := polls{make(chan int, 2)}
	v := newV2(t, serve(t, p)+"/t")
	if _, err := v.get(t.Context(), "/t"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	notified := make(chan bool)
	go v.Follow(ctx, func() { notified <- true })
	p.events <- 8
	<-notified
	p.events <- 9
	<-notified
	cancel()
}

// TestFollowWithoutPolls: a service without long polls answers immediately. Follow must not poll it
// in a busy loop.
func TestFollowWithoutPolls(t *testing.T) {
	s := &keyStore{nodes: map[string]string{"/t": value("3")}}
	v := newV2(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		q.Set("quorum", "true")
		r.URL.RawQuery = q.Encode()
		s.ServeHTTP(w, r)
	}))+"/t")
	v.Follow(t.Context(), func() { t.Error("notified without a change") })
	if len(s.asked) != 1 {
		t.Errorf("asked %q", s.asked)
	}
}
