package backup

import (
	"strings"
	"syscall"
	"testing"
)

func TestAPodGetsNoAdviceForSystemd(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
	if err := explain("/mnt/backup", syscall.EROFS); !strings.Contains(err.Error(), "in a pod, mount a volume") {
		t.Error(err)
	}
}
