{{- /* The values are a `Layout` of layout.ts, with `image` and `password`. */}}
{{- $name := print .Release.Name "-etcd" }}
{{- $labels := dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" .Release.Name }}
{{- $selector := deepCopy $labels }}
{{- $isLatest := eq (int .Values.chart) 12 }}
{{- if $isLatest }}{{ $_ := set $selector "app.kubernetes.io/component" "etcd" }}{{ end }}
{{- $scheme := ternary "https" "http" .Values.hasTls }}
{{- $domain := print $name "-headless." .Release.Namespace ".svc.cluster.local" }}
{{- $home := "/opt/bitnami/etcd" }}
{{- $sides := ternary (dict "client" "ETCD" "peer" "ETCD_PEER") dict .Values.hasTls }}
{{- $cluster := list }}
{{- range until (int .Values.replicas) }}
{{- $cluster = append $cluster (printf "%s-%d=%s://%s-%d.%s:2380" $name . $scheme $name . $domain) }}
{{- end }}
{{- $keySecret := print $name "-jwt-token" }}
{{- $key := lookup "v1" "Secret" .Release.Namespace $keySecret | dig "data" "jwt-token.pem" "" }}
apiVersion: v1
kind: Secret
metadata: { name: {{ $keySecret }}, labels: {{ toJson $labels }} }
data: { jwt-token.pem: {{ or $key (genPrivateKey "rsa" | b64enc) }} }
---
apiVersion: v1
kind: Secret
metadata: { name: {{ $name }}, labels: {{ toJson $selector }} }
data: { etcd-root-password: {{ b64enc .Values.password }} }
{{- range list "" "-headless" }}
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}{{ . }}, labels: {{ toJson $selector }} }
spec:
  {{- if . }}
  clusterIP: None
  publishNotReadyAddresses: true
  {{- else }}
  type: NodePort
  {{- end }}
  selector: {{ toJson $selector }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ $name }}, labels: {{ toJson $selector }} }
spec: { minAvailable: 51%, selector: { matchLabels: {{ toJson $selector }} } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: {{ $name }}, labels: {{ toJson $selector }} }
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector: { matchLabels: {{ toJson $selector }} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 8Gi } } }
  template:
    metadata: { labels: {{ toJson $selector }} }
    spec:
      securityContext: { fsGroup: 1001, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: etcd
          image: {{ .Values.image }}
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
          readinessProbe:
            httpGet: { path: /health, port: 9090 }
            periodSeconds: 3
            timeoutSeconds: 5
          env:
            - { name: MY_POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_NAME, value: $(MY_POD_NAME) }
            - { name: ETCD_DATA_DIR, value: /bitnami/etcd/data }
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "{{ $scheme }}://0.0.0.0:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "{{ $scheme }}://0.0.0.0:2380" }
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:9090" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "{{ $scheme }}://$(MY_POD_NAME).{{ $domain }}:2379" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $scheme }}://$(MY_POD_NAME).{{ $domain }}:2380" }
            - { name: ETCD_INITIAL_CLUSTER, value: {{ join "," $cluster | quote }} }
            - { name: ETCD_AUTO_COMPACTION_MODE, value: revision }
            - { name: ETCD_AUTO_COMPACTION_RETENTION, value: "1000000" }
            - { name: ETCD_QUOTA_BACKEND_BYTES, value: "3221225472" }
            {{- if ne .Values.auth "simple" }}
            - { name: ETCD_AUTH_TOKEN, value: "jwt,priv-key={{ $home }}/certs/token/jwt-token.pem,sign-method=RS256,ttl=2h" }
            {{- end }}
            {{- if eq .Values.auth "off" }}
            - { name: ALLOW_NONE_AUTHENTICATION, value: "yes" }
            {{- else if $isLatest }}
            - { name: ETCD_ROOT_PASSWORD_FILE, value: {{ $home }}/secrets/etcd-root-password }
            {{- else }}
            - { name: ETCD_ROOT_PASSWORD, valueFrom: { secretKeyRef: { name: {{ $name }}, key: etcd-root-password } } }
            {{- end }}
            {{- range $side, $prefix := $sides }}
            - { name: {{ $prefix }}_CLIENT_CERT_AUTH, value: "true" }
            - { name: {{ $prefix }}_TRUSTED_CA_FILE, value: {{ $home }}/certs/{{ $side }}/ca.crt }
            - { name: {{ $prefix }}_CERT_FILE, value: {{ $home }}/certs/{{ $side }}/tls.crt }
            - { name: {{ $prefix }}_KEY_FILE, value: {{ $home }}/certs/{{ $side }}/tls.key }
            {{- end }}
          volumeMounts:
            - { name: data, mountPath: /bitnami/etcd }
            - { name: etcd-jwt-token, mountPath: {{ $home }}/certs/token }
            {{- range $side, $_ := $sides }}
            - { name: etcd-{{ $side }}-certs, mountPath: {{ $home }}/certs/{{ $side }} }
            {{- end }}
      volumes:
        - { name: etcd-jwt-token, secret: { secretName: {{ $keySecret }}, defaultMode: 256 } }
        {{- if and $isLatest (ne .Values.auth "off") }}
        - { name: etcd-secrets, projected: { sources: [{ secret: { name: {{ $name }} } }] } }
        {{- end }}
        {{- range $side, $_ := $sides }}
        - { name: etcd-{{ $side }}-certs, secret: { secretName: {{ $side }}-certs, defaultMode: 256 } }
        {{- end }}
