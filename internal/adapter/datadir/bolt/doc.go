// Package bolt reads a bbolt database file, such as etcd's member/snap/db, and checks it as bbolt does
// when it opens the file. It uses neither a memory map nor a lock, and assumes that no process is writing
// to the file. Package datadir uses it to inspect etcd's data.
//
// bbolt itself is not used because it trusts its pages: a broken page causes a panic, a memory fault or an
// endless recursion. This package assumes that the file may be forged. It detects cycles and limits depth
// and sizes, no content causes a panic, and no error quotes content.
package bolt
