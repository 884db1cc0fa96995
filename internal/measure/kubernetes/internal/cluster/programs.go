package cluster

import (
	"fmt"
	"os/exec"
	"strings"
)

const installCommand = "micromamba create -y -p DIR -c conda-forge kubernetes-server kubernetes-client etcd prometheus"

// CheckPrograms returns an error that names the programs that PATH lacks.
func CheckPrograms() error {
	needed := []string{"etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "prometheus"}
	var missing []string
	for _, name := range needed {
		_, err := exec.LookPath(name)
		if err != nil {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("not on PATH: %s; run this, and add DIR/bin to PATH:\n\t%s",
		strings.Join(missing, ", "), installCommand)
}
