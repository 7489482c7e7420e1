// Judges chains with crypto/x509, for test/compatibility/tls/chains.ts. Standard input is a JSON list of
// questions. Standard output is the list of their errors, with "" for an accepted chain.
package main

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"log"
	"os"
	"time"
)

type question struct {
	Sent, Roots [][]byte
	Usage, Host string
	NowMs       int64
}

var usages = map[string][]x509.ExtKeyUsage{
	"server": {x509.ExtKeyUsageServerAuth},
	"client": {x509.ExtKeyUsageClientAuth},
}

func main() {
	var questions []question
	if err := json.NewDecoder(os.Stdin).Decode(&questions); err != nil {
		log.Fatal(err)
	}
	answers := make([]string, len(questions))
	for i, q := range questions {
		if err := judge(q); err != nil {
			answers[i] = err.Error()
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(answers); err != nil {
		log.Fatal(err)
	}
}

func judge(q question) error {
	leaf, err := x509.ParseCertificate(q.Sent[0])
	if err != nil {
		return err
	}
	options := x509.VerifyOptions{
		DNSName:     q.Host,
		KeyUsages:   usages[q.Usage],
		CurrentTime: time.UnixMilli(q.NowMs).UTC(),
	}
	if options.Intermediates, err = poolOf(q.Sent[1:]); err != nil {
		return err
	}
	if options.Roots, err = poolOf(q.Roots); err != nil {
		return err
	}
	_, err = leaf.Verify(options)
	if err == nil && leaf.PublicKey == nil {
		return errors.New("crypto/tls refuses a leaf with an unknown type of key")
	}
	return err
}

func poolOf(ders [][]byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	for _, der := range ders {
		certificate, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		pool.AddCert(certificate)
	}
	return pool, nil
}
