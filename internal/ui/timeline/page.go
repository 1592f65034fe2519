// Package timeline makes the HTML pages of explain and doctor, with their pictures of members over time.
//
// A page is meant to be attached to a ticket. It has no script and loads nothing, and its Content Security
// Policy enforces that even if a browser should take a member's name for markup.
package timeline

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"html/template"
	"io"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

var (
	//go:embed page.html
	frame string
	//go:embed page.css
	style string
)

// WritePage prints a self-contained page. body is a template for data, and shows a *Picture by the template "picture".
func WritePage[T any](w io.Writer, title, body string, data T) error {
	form, err := template.New("frame").Parse(frame)
	if err == nil {
		_, err = form.New("body").Parse(body)
	}
	if err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(style))
	page := struct {
		Title string
		Style template.CSS
		Hash  string // of Style, for the Content Security Policy
		Data  T
	}{title, template.CSS(style), base64.StdEncoding.EncodeToString(sum[:]), data}
	var b bytes.Buffer
	if err := form.Execute(&b, page); err != nil {
		return err
	}
	_, err = io.WriteString(w, format.PrintableLines(b.String()))
	return err
}
