package bucket

import (
	"errors"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// TestHostNames replaces the HTTP client, so that no request is sent.
func TestHostNames(t *testing.T) {
	env := environ.Vars{"AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b", "AWS_USE_DUALSTACK_ENDPOINT=false"}
	for at, want := range map[Location]string{
		{Region: "eu-west-1"}:      "backups.s3.eu-west-1.amazonaws.com",
		{Region: "cn-north-1"}:     "backups.s3.cn-north-1.amazonaws.com.cn",
		{Region: "eusc-de-east-1"}: "backups.s3.eusc-de-east-1.amazonaws.eu",
		{Region: "eu-west-1", Endpoint: "https://s3.amazonaws.com"}: "backups.s3.eu-west-1.amazonaws.com",
		{Endpoint: "https://s3.eu-west-1.amazonaws.com"}:            "s3.eu-west-1.amazonaws.com",
		{Endpoint: "HTTP://my_store.invalid", Region: ":a.b c"}:     "my_store.invalid",
		{Endpoint: "http://[::1]:1/", Region: "fips-site"}:          "[::1]:1",
		{Endpoint: "https://store.invalid", Region: "my_site"}:      "store.invalid",
	} {
		client, err := (&session{at: at, config: Config{Env: env, Root: t.TempDir()}}).newClient(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got string
		_, err = client.HeadBucket(t.Context(), &s3.HeadBucketInput{Bucket: new("backups")}, func(o *s3.Options) {
			o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
				got = r.URL.Host
				return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
			})
		})
		if err != nil || got != want {
			t.Errorf("%v: got %q, %v", at, got, err)
		}
	}
}

func TestMetadataBypassesProxy(t *testing.T) {
	choose := proxyOf(environ.Vars{"HTTP_PROXY=http://proxy.invalid", "NO_PROXY=localhost"})
	for host, want := range map[string]bool{"169.254.169.254": false, "[fd00:ec2::254]": false, "10.0.0.1": true} {
		if proxy, err := choose(&url.URL{Scheme: "http", Host: host}); err != nil || (proxy != nil) != want {
			t.Errorf("%s: got %v, %v", host, proxy, err)
		}
	}
}

func TestFirstSuccess(t *testing.T) {
	wake, discarded := make(chan struct{}), make(chan string)
	try := func(server string) (string, error) {
		switch server {
		case "silent":
			<-wake
		case "closed":
			return "", io.EOF
		}
		return server, nil
	}

	if got, err := firstSuccess([]string{"silent", "closed", "sound"}, try, func(s string) { discarded <- s }); got != "sound" {
		t.Errorf("got %q, %v", got, err)
	}

	close(wake)
	if got := <-discarded; got != "silent" {
		t.Errorf("%q was discarded", got)
	}

	if _, err := firstSuccess([]string{"closed", "closed"}, try, nil); !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}

func TestDualStackFollowsRoutes(t *testing.T) {
	m := address.Machine{Locals: []address.Local{{Interface: "docker0", Prefix: netip.MustParsePrefix("172.17.0.1/16")}}}
	for _, c := range []struct{ has4, has6, want bool }{{false, true, true}, {true, true, false}, {true, false, false}, {false, false, false}} {
		m.Source = func(to netip.Addr) (netip.Addr, bool) { return to, (to.Is4() && c.has4) || (to.Is6() && c.has6) }
		if got := routesOnlyIPv6(m); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
