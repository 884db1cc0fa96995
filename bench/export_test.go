package bench

var Phases = phases
