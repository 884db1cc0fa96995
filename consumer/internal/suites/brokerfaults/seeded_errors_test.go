package brokerfaults_test

import "github.com/assignkit/assignkit/consumer"

var permanent, notBefore = consumer.Permanent, consumer.NotBefore
