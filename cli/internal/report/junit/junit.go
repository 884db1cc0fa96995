// Package junit writes the results of checks as JUnit XML, for CI systems.
package junit

import (
	"bufio"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"strconv"
)

// A Suite is a named group of checks.
type Suite struct {
	Name  string
	Cases iter.Seq[Case] // must support repeated iteration
}

// A Case is one check.
type Case struct {
	Name    string
	Outcome Outcome
	Message string // a short reason why the check did not pass
	Text    string // the full explanation
}

// An Outcome is the result of a check.
type Outcome uint8

// Outcomes of a check.
const (
	Passed Outcome = iota
	Failed
	Broken // the check could not be evaluated
)

// Write writes suites to a file. program names the report, for example
// "assignctl simulate".
func Write(file, program string, suites []Suite) error {
	f, err := os.Create(file)
	if err != nil {
		return fmt.Errorf("--junit: %w", err)
	}
	w := bufio.NewWriter(f)
	err = encode(w, program, suites)
	err = errors.Join(err, w.Flush(), f.Close())
	if err != nil {
		return fmt.Errorf("--junit: %w", err)
	}
	return nil
}

// encode streams the XML to w, because there may be a million checks.
func encode(w io.Writer, program string, suites []Suite) error {
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	e := xml.NewEncoder(w)
	e.Indent("", "  ")
	root := element("testsuites", program, suites...)
	err := e.EncodeToken(root)
	for i := range suites {
		if err == nil {
			err = suites[i].encode(e)
		}
	}
	if err == nil {
		err = e.EncodeToken(root.End())
	}
	if err == nil {
		err = e.Close()
	}
	if err == nil {
		_, err = io.WriteString(w, "\n")
	}
	return err
}

// element returns a start tag with a name and the counts of the suites' cases.
// JUnit counts a broken case as an error, not a failure.
func element(tag, name string, suites ...Suite) xml.StartElement {
	count := map[Outcome]int{}
	for _, s := range suites {
		for c := range s.Cases {
			count[c.Outcome]++
		}
	}
	return xml.StartElement{Name: xml.Name{Local: tag}, Attr: []xml.Attr{
		attr("name", name), attr("tests", strconv.Itoa(count[Passed]+count[Failed]+count[Broken])),
		attr("failures", strconv.Itoa(count[Failed])), attr("errors", strconv.Itoa(count[Broken])),
	}}
}

func attr(name, value string) xml.Attr { return xml.Attr{Name: xml.Name{Local: name}, Value: value} }

// testcase is the XML form of a Case.
type testcase struct {
	XMLName xml.Name       `xml:"testcase"`
	Class   string         `xml:"classname,attr"`
	Name    string         `xml:"name,attr"`
	Failure *failureDetail `xml:"failure"`
	Error   *failureDetail `xml:"error"`
}

// failureDetail is the failure or error element of a test case.
type failureDetail struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

func (s *Suite) encode(e *xml.Encoder) error {
	start := element("testsuite", s.Name, *s)
	if err := e.EncodeToken(start); err != nil {
		return err
	}
	for c := range s.Cases {
		t := testcase{Class: s.Name, Name: c.Name}
		switch p := (&failureDetail{Message: c.Message, Text: c.Text}); c.Outcome {
		case Failed:
			t.Failure = p
		case Broken:
			t.Error = p
		}
		if err := e.Encode(&t); err != nil {
			return err
		}
	}
	return e.EncodeToken(start.End())
}
