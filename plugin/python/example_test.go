package python_test

import (
	"fmt"
	"os"

	"github.com/assignkit/assignkit/plugin/python"
)

// A project generator copies the Python package into a new project.
func Example() {
	project, err := os.MkdirTemp("", "assignor")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(project)

	if err := os.CopyFS(project, python.Files); err != nil {
		panic(err)
	}

	entries, err := os.ReadDir(project)
	if err != nil {
		panic(err)
	}
	for _, entry := range entries {
		fmt.Println(entry.Name())
	}
	// Output:
	// assignkit_plugin
	// requirements.txt
}
