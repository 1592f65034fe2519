package clientcheck

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

const (
	maxResponse = 1 << 20 // bytes
	maxKeys     = 2000    // in the search for other Patroni clusters
)

// Host is what Patroni's requests have shown at one URL.
type Host struct {
	URL     string   `json:"url"`
	Problem *Finding `json:"problem"`

	answered       bool // it has reported its version
	clusterID      string
	tlsRisk        *Finding // why some versions of Python reject its certificate
	memberURLs     []string
	listNeedsLogin bool
	otherDirs      []string // those of other Patroni clusters, if the node's own has no keys
	// newAuthOffError means that it refused the login as unnecessary, in a format that an old Patroni cannot read.
	newAuthOffError bool
}

// probe sends Patroni's requests to one URL.
type probe struct {
	Host
	*target
	id            identity
	token         string
	askedForCert  atomic.Bool
	handshakeRisk atomic.Pointer[Finding]
}

// response has the fields of all responses that the probe reads.
type response struct {
	status int
	body   string

	EtcdCluster, Token, Message, Error string
	Code                               codes.Code
	Kvs                                []struct{ Key []byte }
	Members                            []struct{ ClientURLs []string }
	Header                             struct {
		ClusterID string `json:"cluster_id"`
	}
}

func (r response) is(err error) bool { return cmp.Or(r.Message, r.Error) == rpctypes.ErrorDesc(err) }

const memberListPath = "/cluster/member/list"

// send posts a body, or gets the URL if there is none. Like Patroni, it speaks HTTP/1.1 and ignores HTTP_PROXY.
func (p *probe) send(ctx context.Context, url, body string) (r response, err error) {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}

	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return r, err
	}

	// Patroni sends no such header, which makes etcd with the defect gateway-lends-login list the members without a login.
	// The next patch release would lock out a Patroni that relies on that.
	if strings.HasSuffix(url, memberListPath) {
		request.Header.Set("Accept", "*/*")
	}

	switch {
	case p.token != "":
		request.Header.Set("Authorization", p.token)
	case p.isV2() && p.hasLogin() && p.answered:
		request.SetBasicAuth(p.username, p.password)
	}

	transport := &http.Transport{TLSClientConfig: p.tlsConfig(), DisableKeepAlives: true, MaxResponseHeaderBytes: maxResponse}
	raw, err := transport.RoundTrip(request)
	if err != nil {
		return r, err
	}
	defer raw.Body.Close()

	text, err := io.ReadAll(io.LimitReader(raw.Body, maxResponse))
	_ = json.Unmarshal(text, &r) // some responses are plain text
	r.status = raw.StatusCode
	r.body = strings.TrimSpace(string(text))
	return r, err
}

// call returns a finding unless the request succeeds.
func (p *probe) call(ctx context.Context, path, body string) (response, *Finding) {
	r, err := p.send(ctx, p.URL+path, body)
	switch {
	case err != nil:
		return r, p.explainConnection(ctx, err)
	case r.status != http.StatusOK:
		return r, p.explainResponse(ctx, r)
	}
	return r, nil
}

// run returns the first problem that Patroni would have with this host.
func (p *probe) run(ctx context.Context) *Finding {
	if p.isTLS() && p.id.problem != nil {
		return p.id.problem
	}

	if strings.ContainsAny(p.URL, ", ") {
		return &Finding{badConfig, p.hostsPlace, "Patroni takes several addresses for the name of one host",
			advice.Of("write them as hosts: HOST:PORT,HOST:PORT,HOST:PORT")}
	}

	r, err := p.send(ctx, p.URL+"/version", "")
	if err == nil && r.EtcdCluster == "" {
		err = errors.New("its response to /version is not from etcd, or a proxy has no backend")
	}

	if err != nil {
		return p.explainConnection(ctx, err)
	}

	p.answered = true
	switch version := r.EtcdCluster; {
	case p.isV2():
		return p.runV2(ctx)
	case version == "not_decided":
		return p.noQuorum("has not joined a cluster yet")
	case strings.HasPrefix(version, "3.3."):
		return p.runV3(ctx, "/v3beta")
	case strings.HasPrefix(version, "3.0."), strings.HasPrefix(version, "3.1."), strings.HasPrefix(version, "3.2."):
		return p.runV3(ctx, "/v3alpha")
	}

	return p.runV3(ctx, "/v3")
}

func (p *probe) runV3(ctx context.Context, api string) *Finding {
	list, problem := p.call(ctx, api+memberListPath, "{}")
	p.listNeedsLogin = list.is(rpctypes.ErrGRPCUserEmpty)
	if problem != nil && !p.listNeedsLogin {
		return problem
	}

	if p.hasLogin() {
		body, _ := json.Marshal(map[string]string{"name": p.username, "password": p.password}) // strings always encode
		login, problem := p.call(ctx, api+"/auth/authenticate", string(body))
		if problem != nil && ctx.Err() != nil {
			return p.explainLoginTimeout(ctx)
		}
		authIsOff := login.is(rpctypes.ErrGRPCAuthNotEnabled)
		if problem != nil && !authIsOff {
			return problem
		}
		p.token = login.Token
		p.newAuthOffError = authIsOff && login.Error == ""
	}

	if p.listNeedsLogin {
		if list, problem = p.call(ctx, api+memberListPath, "{}"); problem != nil {
			return problem
		}
	}

	p.clusterID = list.Header.ClusterID
	for _, m := range list.Members {
		p.memberURLs = append(p.memberURLs, m.ClientURLs...)
	}

	own, problem := p.keyNames(ctx, api, p.watchedDir, 1)
	if problem != nil {
		return problem
	}

	// No revision is negative, so the put never happens. etcd still checks the permission, the quota and the quorum for it.
	write := fmt.Sprintf(`{"compare":[{"key":%[1]q,"target":"CREATE","result":"LESS","create_revision":"0"}],"success":[{"request_put":{"key":%[1]q}}]}`, encode(p.dir+"leader"))
	if _, problem = p.call(ctx, api+"/kv/txn", write); problem != nil {
		return problem
	}

	if len(own) == 0 {
		all, _ := p.keyNames(ctx, api, "/", maxKeys) // Patroni does not need this permission
		p.otherDirs = patroni.ClusterDirs(all)
	}

	return nil
}

func encode(key string) string { return base64.StdEncoding.EncodeToString([]byte(key)) }

func (p *probe) keyNames(ctx context.Context, api, prefix string, limit int) (names []string, problem *Finding) {
	request := fmt.Sprintf(`{"key":%q,"range_end":%q,"limit":%d,"serializable":true,"keys_only":true}`, encode(prefix), encode(clientv3.GetPrefixRangeEnd(prefix)), limit)
	r, problem := p.call(ctx, api+"/kv/range", request)
	for _, kv := range r.Kvs {
		names = append(names, string(kv.Key))
	}
	return names, problem
}

// runV2 only reads, because a v2 request in the raft log crashes every etcd 3.6 that applies it.
func (p *probe) runV2(ctx context.Context) *Finding {
	list, problem := p.call(ctx, "/v2/machines", "")
	if problem != nil {
		return problem
	}
	p.memberURLs = strings.Fields(strings.ReplaceAll(list.body, ",", " "))
	keys, problem := p.call(ctx, "/v2/keys"+(&url.URL{Path: p.watchedDir}).EscapedPath(), "")
	if keys.status == http.StatusNotFound { // a new cluster has no keys
		return nil
	}
	return problem
}

func (p *probe) noQuorum(symptom string) *Finding {
	return &Finding{noQuorum, p.hostsPlace, p.URL + " " + symptom + ", so it may have no quorum",
		advice.Of("run `elastic-etcd status` on a member").On(advice.AnyMember)}
}

// explainLoginTimeout distinguishes a slow password check from a lost quorum. ctx has expired by then, so the request
// gets a short timeout of its own. That fits between totalTimeout and the 10 seconds that the command promises.
func (p *probe) explainLoginTimeout(ctx context.Context) *Finding {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 700*time.Millisecond)
	defer cancel()
	if health, err := p.send(ctx, p.URL+"/health", ""); err != nil || health.status != http.StatusOK {
		return p.noQuorum("did not finish the login in time")
	}
	return &Finding{slowLogin, p.place("username"), p.URL + " has a quorum, but did not check the password in time",
		advice.Of("reduce the load on that host, or lower etcd's bcrypt-cost and set the password again")}
}

func (p *probe) explainResponse(ctx context.Context, r response) *Finding {
	message := cmp.Or(r.Message, r.Error, r.body)
	if p.password != "" && !strings.HasPrefix(message, "etcdserver: ") { // another server may echo the request
		message = strings.ReplaceAll(message, p.password, "***")
	}

	message = format.Truncate(message, 300)
	switch {
	case r.status == http.StatusNotFound && p.isPeerPort(ctx):
		return &Finding{unreachable, p.hostsPlace, p.URL + " is etcd's peer port",
			advice.Of("use its client port, which is usually 2379")}
	case r.status == http.StatusNotFound && p.isV2():
		return &Finding{v2API, p.config["etcd"].place, "the section etcd uses the v2 API, which " + p.URL + " does not serve", advice.Text(moveToV3)}
	case r.status == http.StatusNotFound && p.servesGRPC(ctx):
		return &Finding{gatewayOff, p.hostsPlace, p.URL + " does not serve the JSON gateway, which Patroni uses",
			advice.Of("set enable-grpc-gateway: true in etcd's configuration, and restart etcd")}
	case r.status == http.StatusNotFound:
		return &Finding{unreachable, p.hostsPlace, p.URL + " does not serve clients of the v3 API",
			advice.Of("use etcd's client port, which is usually 2379")}
	case strings.HasPrefix(r.body, "CommonName of client"):
		return &Finding{commonName, p.place("cert"), "the client certificate has a common name (CN), which etcd's JSON gateway rejects while authentication is enabled",
			advice.Of("use a certificate without a CN, and log in with username and password")}
	case r.is(rpctypes.ErrGRPCUserEmpty), r.is(rpctypes.ErrGRPCPermissionDenied) && !p.hasLogin(): // etcd may take the gateway's CN for the user
		return &Finding{badLogin, p.place("username"), p.URL + " requires a login, and Patroni has none",
			advice.Of("set username and password. Patroni ignores them beside url or proxy, " +
				"and ignores their variables unless another variable of the section is set")}
	case r.is(rpctypes.ErrGRPCAuthFailed), r.status == http.StatusUnauthorized && p.isV2():
		return &Finding{badLogin, p.place("password"), fmt.Sprintf("%s rejects the user %q or its password", p.URL, p.username),
			advice.Of("correct username and password")}
	case r.is(rpctypes.ErrGRPCPermissionDenied):
		return &Finding{denied, cmp.Or(p.config["namespace"].place, p.config["scope"].place), fmt.Sprintf("the user %q may not read and write the keys below %q", p.username, p.watchedDir),
			advice.Of("grant the user that prefix, " +
				"for example with --replace and --prefix of elastic-etcd client add. " +
				"Change the namespace only if it differs from that of the other nodes")}
	case r.Code == codes.Unavailable && !strings.HasPrefix(message, "etcdserver: "):
		return &Finding{gatewayBroken, p.hostsPlace, "the JSON gateway of " + p.URL + " cannot reach its own etcd: " + message,
			advice.Of("if etcd has HTTPS_PROXY, add its own address to NO_PROXY. " +
				"If it requires client certificates, its own must allow client authentication")}
	case r.Code == codes.Unavailable:
		return p.noQuorum("says " + message)
	}

	return &Finding{refused, p.hostsPlace, fmt.Sprintf("%s responds with status %d: %s", p.URL, r.status, message),
		advice.Of("run `elastic-etcd status` on a member").On(advice.AnyMember)}
}

// isPeerPort asks for a path that only the peer port has. Serving gRPC is no sign of a client port, because etcd 3.4 does
// that on both.
func (p *probe) isPeerPort(ctx context.Context) bool {
	r, err := p.send(ctx, p.URL+"/members", "")
	return err == nil && r.status == http.StatusOK
}

func (p *probe) servesGRPC(ctx context.Context) bool {
	return serving.Client{Identities: []*tls.Config{p.tlsConfig()}}.Probe(ctx, serving.GRPC, p.URL) == nil
}
