package main

import (
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

var (
	byLoad = []strategy.Assignor{load.Assignor{}}

	newBridgeGroup = saramagroup.Options{Assignors: byLoad, Bridge: true}.NewConsumerGroup // first deploy
	newFinalGroup  = saramagroup.Options{Assignors: byLoad}.NewConsumerGroup               // second deploy
)
