// Package transcripts runs the commands of the guide on booted hosts, at a terminal and through a pipe, and compares what
// they print with the files in testdata. The samples in the guide and the picture in the README come from these runs.
// "make screenshot" records the files and the picture again.
package transcripts
