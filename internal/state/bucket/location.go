package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

const scheme = "s3://"

var (
	bucketName = regexp.MustCompile(`^[A-Za-z0-9][\w.:-]{1,61}[A-Za-z0-9]$`)
	// strayParameter matches a parameter that lacks its "?", or follows a second one.
	strayParameter = regexp.MustCompile(`(?i)^[^?]*&(endpoint|region)=|\?.*\?`)
	// tokenBelowStray matches a token that was created below such a prefix. Its hosts must still start.
	tokenBelowStray = regexp.MustCompile(`^[^?]*&[^?]*/\d+-[0-9a-f]{32}`)
)

// Location is a prefix in a bucket. Its URL is s3://BUCKET/PREFIX?endpoint=URL&region=REGION, where all but the bucket is
// optional.
type Location struct {
	Bucket, Prefix   string
	Endpoint, Region string
}

// IsURL reports whether text is meant as the URL of a Location.
func IsURL(text string) bool { return strings.HasPrefix(strings.ToLower(text), scheme) }

// Parse parses the URL of a Location. Its errors do not repeat the URL, because users put keys into URLs.
func Parse(text string) (Location, error) {
	u, err := url.Parse(text)
	if err != nil || !IsURL(text) || u.Fragment != "" {
		return Location{}, errors.New("the URL of a bucket has the form s3://BUCKET/PREFIX")
	}

	if u.User != nil {
		return Location{}, errors.New("the URL of a bucket must not contain keys: put them into a credentials file")
	}

	if strayParameter.MatchString(text) && !tokenBelowStray.MatchString(text) {
		return Location{}, errors.New(`in the URL of a bucket, "?" precedes the first parameter and "&" the second: s3://BUCKET/PREFIX?endpoint=URL&region=REGION`)
	}

	if isServer := u.Port() != "" || net.ParseIP(u.Host) != nil; isServer || !bucketName.MatchString(u.Host) {
		return Location{}, errors.New("s3:// must be followed by the name of a bucket; for a store other than AWS, append ?endpoint=https://HOST:PORT")
	}

	query, err := url.ParseQuery(u.RawQuery)
	l := Location{Bucket: u.Host, Prefix: strings.Trim(path.Clean("/"+u.Path), "/"), Endpoint: query.Get("endpoint"), Region: query.Get("region")}
	query.Del("endpoint")
	query.Del("region")
	if err != nil || len(query) > 0 {
		return Location{}, errors.New("the URL of a bucket accepts only the parameters endpoint and region")
	}

	return l, checkEndpoint(l.Endpoint)
}

// WithDefaults takes the endpoint and the region from the AWS_* variables, unless the URL has them.
func (l Location) WithDefaults(env environ.Vars) Location {
	l.Endpoint = cmp.Or(l.Endpoint, env.Get("AWS_ENDPOINT_URL_S3"), env.Get("AWS_ENDPOINT_URL"))
	l.Region = cmp.Or(l.Region, env.Get("AWS_REGION"), env.Get("AWS_DEFAULT_REGION"))
	return l
}

// checkEndpoint accepts the URL of a store, or "" for AWS.
func checkEndpoint(endpoint string) error {
	if endpoint == "" {
		return nil
	}
	u, err := url.Parse(endpoint)
	if err == nil {
		isHTTP := u.Scheme == "https" || u.Scheme == "http"
		isBare := u.User == nil && strings.Trim(u.Path, "/") == "" && u.RawQuery == ""
		if isHTTP && isBare && u.Hostname() != "" {
			return nil
		}
	}
	return errors.New("the endpoint of a bucket has the form https://HOST or https://HOST:PORT")
}

// Join returns the location of a name below l.
func (l Location) Join(name string) Location {
	l.Prefix = path.Join(l.Prefix, name)
	return l
}

// Path returns the URL without the endpoint and the region. It stays the same if the bucket is reached in another way.
func (l Location) Path() string {
	return scheme + l.Bucket + strings.TrimSuffix((&url.URL{Path: "/" + l.Prefix}).EscapedPath(), "/")
}

// String returns the URL.
func (l Location) String() string {
	var query []string
	if l.Endpoint != "" {
		query = append(query, "endpoint="+l.Endpoint)
	}
	if l.Region != "" {
		query = append(query, "region="+url.QueryEscape(l.Region))
	}
	if query == nil {
		return l.Path()
	}
	return fmt.Sprintf("%s?%s", l.Path(), strings.Join(query, "&"))
}
