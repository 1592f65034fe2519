package secret

// Source is the content of a secret file, and the name of that file in messages.
type Source struct {
	Name string
	CAs  CAs
}
