package secretrotate

import (
	"bytes"
	"fmt"
	"net/url"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Result is the value of "rotation" in the output of secret rotate -o json. docs/reference/json.md documents it.
type Result struct {
	New       string          `json:"new"`
	Old       string          `json:"old"`
	Finished  bool            `json:"finished"`
	Completed []rotation.Step `json:"taken"` // the steps that this run has completed
	Remaining []Stage         `json:"left"`
	// PendingQuestion is the confirmation for which the run has stopped, if any.
	PendingQuestion *Question `json:"waits"`
	// FinalAdvice is what the applications need after the last step.
	FinalAdvice *Question `json:"afterwards"`
	// BucketAdvice is set after the last step if the cluster's settings have keys for a bucket.
	BucketAdvice *string `json:"bucket_keys"`
	// BackupWarning is set after the last step, unless the bucket has a snapshot that verifies with the new secret.
	BackupWarning *advice.Warning `json:"backup_warning,omitempty"`
}

// Stage is a remaining step.
type Stage struct {
	Step  rotation.Step         `json:"step"`
	Needs rotation.Confirmation `json:"needs,omitempty"`

	title    string
	question *Question
}

// Question says what the operator must do for the applications.
type Question struct {
	Needs        rotation.Confirmation `json:"needs,omitempty"`
	advice.Lines `json:"-"`
}

// MarshalJSON writes the text and the commands under separate keys.
func (q Question) MarshalJSON() ([]byte, error) {
	text, commands := q.Split()
	var b bytes.Buffer
	err := format.WriteJSON(&b, struct { // json.Marshal would escape the > in a command
		Needs    rotation.Confirmation `json:"needs,omitempty"`
		Text     string                `json:"text"`
		Commands []string              `json:"commands"`
	}{q.Needs, text, commands})
	return b.Bytes(), err
}

func (r *Result) setRoute(route rotation.Route, apps etcdauth.Applications) {
	r.New = route.New
	r.Old = route.Old
	r.Remaining = nil
	var asked rotation.Confirmation
	for _, s := range route.Stages {
		stage := Stage{Step: s.Step, title: route.Title(s.Step)}
		if s.Needs != "" && s.Needs != asked {
			stage.Needs, stage.question, asked = s.Needs, questionOf(s.Needs, route, apps), s.Needs
		}
		r.Remaining = append(r.Remaining, stage)
	}
}

func (r *Result) finish(apps etcdauth.Applications) {
	r.Finished = true
	r.Remaining = []Stage{}
	if apps.Exist {
		text := fmt.Sprintf("finally, remove the CA of %s from the applications, "+
			"because anyone who knows that secret can impersonate a member to them.", r.Old)
		r.FinalAdvice = &Question{Lines: advice.LinesOf(text, "To write their new ca.pem, run:").Then(writeCAs)}
	}
}

// warnOfBackups takes the reason why the new secret may not be enough for a restore.
func (r *Result) warnOfBackups(cause error) {
	r.BackupWarning = &advice.Warning{
		Text: fmt.Sprintf("a restore from the bucket may still need the old secret %s: %v", r.Old, cause),
		Hint: advice.Of("keep the old secret until this command has uploaded a snapshot: `elastic-etcd snapshot save`"),
	}
}

const writeCAs = "elastic-etcd secret ca >ca.pem"

func questionOf(needs rotation.Confirmation, route rotation.Route, apps etcdauth.Applications) *Question {
	files := "ca.pem"
	fallback := writeCAs
	why := fmt.Sprintf("every application needs both CAs, or it rejects the members once they sign with %s.", route.New)
	if needs == rotation.NewCertificates {
		files = "ca.pem, client.pem and client-key.pem"
		fallback = "elastic-etcd client add --help"
		why = fmt.Sprintf("every application needs a new certificate, because the certificates from %s will stop working.", route.Old)
	}

	if len(apps.Clients) == 0 {
		how := "The cluster contains keys, but has no named clients. Each application that uses the keys needs its "
		return &Question{needs, advice.LinesOf(why, how+files+":").Then(fallback)}
	}

	lines := advice.LinesOf(why,
		"Run the commands below. Then install "+files+" for each application, and reload the application.",
		"For an application on this host, --out can be its own directory:")
	for _, name := range apps.Clients {
		lines = lines.Then(renewCommand(name))
	}
	return &Question{needs, lines}
}

// renewCommand returns the command that renews a client's certificate. The name can be any text if the user was added with
// etcdctl.
func renewCommand(name string) string {
	word := format.ShellWord(name)
	out := "--out " + format.ShellWord("etcd-"+url.PathEscape(name))
	if strings.HasPrefix(name, "-") {
		return "elastic-etcd client renew " + out + " -- " + word
	}
	return "elastic-etcd client renew " + word + " " + out
}

// ownCopyAdvice includes secret prefer, because secret drop refuses the first secret in a file.
func (r Result) ownCopyAdvice() Question {
	text := "remove " + r.Old + " from your own copy, and from wherever new hosts get the secret. " +
		"If your copy is etcd.secret, run:"
	return Question{Lines: advice.LinesOf(text).Then(
		fmt.Sprintf("test -e etcd.secret.%[1]s || cp -p etcd.secret etcd.secret.%[1]s", r.Old),
		"elastic-etcd secret prefer "+r.New+" --config=no --secret-file etcd.secret",
		"elastic-etcd secret drop "+r.Old+" --config=no --secret-file etcd.secret",
	)}
}

func (r Result) oldCopyAdvice() string {
	return "keep etcd.secret." + r.Old + ": to restore any snapshot from before the rotation with its settings, pass it as --former-secret-file"
}
