package bucket

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
)

// Some commands restrict their own access to files and programs before they go on. A login must still work in that
// sandbox, so this file says what it needs, or performs it in advance.

// LoginNeeds is the access that a login needs in addition to Config.Files.
type LoginNeeds struct {
	Caches  []string // directories in which the SDK reads and renews the token of a session
	Program bool     // a credential_process, which may need any access
}

// PrepareSandbox returns what the login needs. If it may ask for an MFA code, the terminal is opened now, while that is allowed.
func (c Config) PrepareSandbox() (needs LoginNeeds) {
	if c.Env.Get("AWS_ACCESS_KEY_ID") != "" {
		return needs
	}

	for p := c.sharedFiles().profile(); p != nil; p = p.Source {
		if p.SSOSessionName != "" || p.SSOStartURL != "" {
			needs.Caches = append(needs.Caches, cacheDir("sso"))
		}
		if p.LoginSession != "" {
			needs.Caches = append(needs.Caches, cmp.Or(c.Env.Get("AWS_LOGIN_CACHE_DIRECTORY"), cacheDir("login")))
		}
		if p.MFASerial != "" {
			_, _ = openTerminal() // the login reports a failure
		}
		needs.Program = needs.Program || p.CredentialProcess != ""
	}

	return needs
}

// cacheDir finds the home directory as the SDK does. Units have no HOME, and user.Current remembers its result for the SDK.
func cacheDir(service string) string {
	home := os.Getenv("HOME")
	if account, err := user.Current(); home == "" && err == nil {
		home = account.HomeDir
	}
	return filepath.Join(home, ".aws", service, "cache")
}

// earlyLogin replaces the login of every Store. Like the sandbox, it applies to the whole process.
var earlyLogin atomic.Pointer[aws.CredentialsProvider]

// LogInEarly gets the keys for all stores of this process, and reports whether they are valid for the given time. If so, they
// are never renewed. A slow login continues in the background, so that it neither blocks the command nor prompts twice.
func (c Config) LogInEarly(at Location, validFor time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	client, err := (&session{at: at, config: c}).newClient(ctx)
	if err != nil {
		return false
	}

	provider := client.Options().Credentials
	keys, err := retrieveKeys(ctx, provider)
	lasts := err == nil && (!keys.CanExpire || time.Until(keys.Expires) > validFor)
	if lasts {
		provider = credentials.StaticCredentialsProvider{Value: keys}
	}

	earlyLogin.Store(&provider)
	return lasts
}
