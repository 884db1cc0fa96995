module github.com/assignkit/assignkit/release/licenses

go 1.27.0

require github.com/google/licensecheck v0.3.1
