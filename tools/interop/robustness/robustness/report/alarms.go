package report

import pb "go.etcd.io/etcd/api/v3/etcdserverpb"

// listsAlarms says whether an entry only lists the alarms. One that raises or clears an alarm does not.
func listsAlarms(request *pb.AlarmRequest) bool {
	return request != nil && request.Action == pb.AlarmRequest_GET
}
