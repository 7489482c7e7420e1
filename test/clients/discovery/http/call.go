// call METHOD URL BODY prints the answer's body. Every host name leads to 127.0.0.1.
package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
)

func main() {
	request, err := http.NewRequest(os.Args[1], os.Args[2], strings.NewReader(os.Args[3]))
	if err != nil {
		log.Fatal(err)
	}
	// The field Host keeps the name.
	request.URL.Host = net.JoinHostPort("127.0.0.1", request.URL.Port())
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := io.Copy(os.Stdout, answer.Body); err != nil {
		log.Fatal(err)
	}
}
