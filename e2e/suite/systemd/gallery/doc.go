// Package gallery causes the most likely troubles on booted hosts. It compares the screen that an operator then sees,
// at 80 columns, with a file in testdata. It checks that status and doctor agree in each format, and takes the steps that
// the screen prints, in their order, until a client can write. Package firstaid has the troubles of unadopted hosts.
//
// "make screenshot" records the files again. To see the screens of another binary, without any check:
//
//	cd e2e && ELASTIC_ETCD_BINARY=OTHER go test ./suite/systemd/gallery -record=/tmp/screens
package gallery
