package generator

import (
	"fmt"
	"os"
)

// Name is the name under which systemd calls the generator.
const Name = "elastic-etcd-generator"

// LogToKernel writes an error to the kernel log, because the standard error of a generator is /dev/null. A
// failure is ignored, as there is nowhere else to report it.
func LogToKernel(err error) {
	f, openErr := os.OpenFile("/dev/kmsg", os.O_WRONLY, 0)
	if openErr != nil {
		return
	}
	defer f.Close()
	_, _ = f.WriteString(kernelLine(err))
}

// maxKernelLine is the maximum length of a log line, in bytes. The kernel drops lines of about 1000 bytes
// or more.
const maxKernelLine = 900

func kernelLine(err error) string {
	line := fmt.Sprintf("<3>%s[%d]: %s", Name, os.Getpid(), oneLine(err))
	return truncate(line, maxKernelLine) + "\n"
}
