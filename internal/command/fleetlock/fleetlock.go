// Package fleetlock is a local HTTP server for the FleetLock protocol, by which Zincati, the update agent of Fedora
// CoreOS, asks whether its host may reboot. The caller supplies the decisions, which take and release the restart lock,
// a key in etcd that allows one host to stop its member.
package fleetlock

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Question is a function that grants or denies one request of a FleetLock client. If the answer is no, the plan says
// why.
type Question func(ctx context.Context) (yes bool, plan joiner.Plan, err error)

// Listen listens on a loopback address. It refuses other addresses, because any client that takes
// the lock keeps the cluster from changing its members.
func Listen(address string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || ip == nil || !ip.IsLoopback() {
		return nil, exit.Usagef("--listen=%s is not a loopback address with a port, such as 127.0.0.1:8088", address)
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, exit.Unexpected(err)
	}
	return l, nil
}

// Serve answers the clients on this host until ctx is canceled. mayReboot decides on a request for the lock, and
// isBack decides on a request to release it.
func Serve(ctx context.Context, l net.Listener, log *logrus.Logger, mayReboot, isBack Question) error {
	s := &http.Server{
		Handler:     onlyServices(handler(log, mayReboot, isBack)),
		ReadTimeout: answerTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	context.AfterFunc(ctx, func() { s.Close() })
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return exit.Unexpected(err)
	}
	return nil
}

// answerTimeout limits both the time to read a request and the time to answer it. Zincati would wait
// for 30 minutes, but it asks again some minutes after an error. With members on other continents,
// granting the lock takes 5 s.
const answerTimeout = 10 * time.Second

// handler serves the two routes of the protocol, one request at a time.
func handler(log *logrus.Logger, mayReboot, isBack Question) http.Handler {
	busy := make(chan struct{}, 1)
	answer := func(ask Question) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if err := checkRequest(r); err != nil {
				refuse(w, http.StatusBadRequest, "bad-request", err.Error())
				return
			}

			select {
			case busy <- struct{}{}:
				defer func() { <-busy }()
			default:
				refuse(w, http.StatusTooManyRequests, "busy", "another request is being answered")
				return
			}

			ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
			defer cancel()
			may, plan, err := ask(ctx)
			switch {
			case err != nil:
				log.Errorf("%s: %v", r.URL.Path, err)
				refuse(w, http.StatusInternalServerError, "error", err.Error())
			case !may:
				refuse(w, http.StatusConflict, string(plan.Reason), plan.Text)
			}
		}
	}

	mux := http.NewServeMux()
	mux.Handle("POST /v1/pre-reboot", answer(mayReboot))
	mux.Handle("POST /v1/steady-state", answer(isBack))
	return mux
}

// maxRequest bounds the body of a request, in bytes.
const maxRequest = 4 << 10

// checkRequest checks the header and the body that the protocol requires. The header also keeps out web pages, because
// a browser does not let a page send that header.
func checkRequest(r *http.Request) error {
	if r.Header.Get("fleet-lock-protocol") != "true" {
		return errors.New("the header fleet-lock-protocol is not true")
	}

	var body struct {
		Client struct{ ID, Group string } `json:"client_params"`
	}
	if err := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxRequest)).Decode(&body); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}

	if body.Client.ID == "" || body.Client.Group == "" {
		return errors.New("client_params has no id or no group")
	}

	return nil
}

// refuse sends an error in the format of the protocol.
func refuse(w http.ResponseWriter, code int, kind, why string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(map[string]string{"kind": kind, "value": why})
}

// MayReboot handles the pre-reboot request of FleetLock, the protocol by which an update agent asks for permission to
// reboot: it tries to take the restart lock for this host's member, and reports whether it succeeded.
func MayReboot(ctx context.Context, h *host.Host) (bool, joiner.Plan, error) {
	plan, err := restart.Hold(ctx, h, &etcdunit.Target{}, restart.HoldOptions{ProtectPatroni: true, AsksAgain: true})
	if code := exit.Code(err); code == joiner.ExitNotNow || code == joiner.ExitNeedsHuman {
		return false, joiner.Plan{Reason: joiner.HoldRefused, Text: err.Error()}, nil
	}
	return err == nil && plan.Exit == joiner.ExitDone, plan, err
}

// IsBack handles FleetLock's steady-state request: it reports whether this host's member is back in the cluster. If
// so, it releases the member's restart lock, because the protocol says that a client in its steady state is not about
// to reboot.
func IsBack(ctx context.Context, h *host.Host) (bool, joiner.Plan, error) {
	s, o, err := host.AwaitStatus(ctx, h.Settings().Policy, h.Observe)
	if err != nil {
		return false, joiner.Plan{}, err
	}
	back, why := joiner.IsBack(h.Settings().Policy, o)
	if hold := s.Cluster.RestartLock; !back || hold == nil || hold.Member != s.Self {
		return back, why, nil
	}
	p := h.Settings().Policy
	p.Releases = true
	plan, err := joiner.RunHold(ctx, p, host.NewWorld(h))
	return plan.Exit == joiner.ExitDone, plan, err
}
