module github.com/assignkit/assignkit/release/licenses

go 1.26.0

require github.com/google/licensecheck v0.3.1
