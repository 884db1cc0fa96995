package consumer_test

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
)

// honouredFields lists the fields of Sarama's configuration that a consumer
// uses or can safely ignore. A name that ends in a dot covers a whole struct.
var honouredFields = []string{
	"Admin.", "Net.", "Metadata.", "Producer.",
	"ClientID", "RackID", "Version", "MetricRegistry",
	"Consumer.Group.Session.Timeout", "Consumer.Group.Heartbeat.Interval", "Consumer.Group.Rebalance.Timeout",
	"Consumer.Group.InstanceId", "Consumer.Group.ResetInvalidOffsets",
	"Consumer.Fetch.Min", "Consumer.Fetch.Default", "Consumer.Fetch.MaxBytes",
	"Consumer.Retry.Backoff", "Consumer.MaxWaitTime", "Consumer.IsolationLevel", "Consumer.Interceptors",
	"Consumer.Offsets.AutoCommit.", "Consumer.Offsets.Initial",
}

func isHonoured(name string) bool {
	return slices.ContainsFunc(honouredFields, func(field string) bool {
		return name == field || strings.HasSuffix(field, ".") && strings.HasPrefix(name, field)
	})
}

// The test changes one field at a time, and finds the fields by reflection. So
// it also covers those that a later version of Sarama adds.
func TestEachSaramaFieldIsHonouredOrRefusedByName(t *testing.T) {
	eachField("", reflect.ValueOf(sarama.NewConfig()).Elem(), nil, func(name string, index []int) {
		cfg := validConfig()
		cfg.Sarama = sarama.NewConfig()
		field := reflect.ValueOf(cfg.Sarama).Elem().FieldByIndex(index)
		if !changeValue(field) {
			t.Errorf("%s has the kind %s, want one that changeValue supports", name, field.Kind())
			return
		}

		_, err := consumer.New(cfg)

		refusal, refused := errors.AsType[*consumer.SaramaError](err)
		switch {
		case isHonoured(name):
			if refused {
				t.Errorf("New() with another %s = %v, want no SaramaError", name, err)
			}
		case !refused || len(refusal.Fields) != 1 || !strings.HasPrefix(name, refusal.Fields[0].Name):
			t.Errorf("New() with another %s = %v, want a SaramaError that names only this field", name, err)
		}
	})
}

// eachField calls f for each exported leaf field.
func eachField(prefix string, v reflect.Value, index []int, f func(name string, index []int)) {
	for i := range v.NumField() {
		field := v.Type().Field(i)
		fieldIndex := append(slices.Clone(index), i)
		switch {
		case !field.IsExported():
		case field.Type.Kind() == reflect.Struct && field.Type != reflect.TypeFor[sarama.KafkaVersion]():
			eachField(prefix+field.Name+".", v.Field(i), fieldIndex, f)
		default:
			f(prefix+field.Name, fieldIndex)
		}
	}
}

// changeValue sets v to a different value. It returns false for an unsupported
// kind.
func changeValue(v reflect.Value) bool {
	switch v.Kind() { //nolint:exhaustive // others are not in the configuration
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(v.Int() + 1)
	case reflect.String:
		v.SetString("other")
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2)) // no default has this length
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	case reflect.Func:
		returnZero := func([]reflect.Value) []reflect.Value { return []reflect.Value{reflect.Zero(v.Type().Out(0))} }
		v.Set(reflect.MakeFunc(v.Type(), returnZero))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Struct: // a KafkaVersion
		v.Set(reflect.ValueOf(sarama.V3_0_0_0))
	case reflect.Interface:
		if v.Type() == reflect.TypeFor[sarama.BalanceStrategy]() {
			v.Set(reflect.ValueOf(sarama.NewBalanceStrategySticky()))
		}
	default:
		return false
	}
	return true
}
