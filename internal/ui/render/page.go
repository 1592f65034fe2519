package render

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

// WritePage prints a self-contained page. body is an HTML template that is executed with data. It can draw a *Picture
// by calling the template "picture".
//
// A page is meant to be attached to a ticket, so it contains no scripts and loads no resources. Its Content Security
// Policy enforces that, even if a browser should ever interpret a member's name as markup.
func WritePage[T any](w io.Writer, title, body string, data T) error {
	tmpl, err := template.New("frame").Parse(frame)
	if err == nil {
		_, err = tmpl.New("body").Parse(body)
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
	if err := tmpl.Execute(&b, page); err != nil {
		return err
	}
	_, err = io.WriteString(w, format.PrintableLines(b.String()))
	return err
}
