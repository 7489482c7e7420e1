{{- $name := include "quord.name" . }}
{{- $scheme := include "quord.scheme" . }}
{{- $domain := include "quord.membersDomain" . }}
{{- $recovery := .Values.recovery | default dict }}
{{- $selector := include "quord.selector" (list . "member") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "quord.metadata" (list . "member" "") | nindent 2 }}
  annotations:
    quord/storage: {{ toJson .Values.storage | quote }}
    {{- if .Values.tls.enabled }}
    quord/certificates: {{ include "quord.certificateSource" . | quote }}
    {{- end }}
spec:
  {{- with $recovery.survivor }}
  replicas: 1
  ordinals: { start: {{ splitList "-" . | last }} }
  {{- else }}
  replicas: {{ int .Values.replicas }}
  {{- end }}
  serviceName: {{ $name }}-members
  # No member is ready before a quorum runs, so the pods cannot start one after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  # Nothing in the template depends on the number of members, so scaling restarts no pod.
  template:
    metadata: {{- include "quord.podMetadata" (list . "member") | nindent 6 }}
    spec:
      {{- include "quord.podSpec" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromYaml $selector)) }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $apart | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- toYaml $apart | nindent 16 }}
          {{- end }}
      {{- if .Values.restore.from }}
      initContainers: {{- include "quord.restore" . | nindent 8 }}
      {{- end }}
      containers:
        - name: quord
          {{- include "quord.container" . | nindent 10 }}
          command: [/usr/local/bin/quord]
          args:
            - --name=$(POD_NAME)
            - --members-file=/etc/quord/members/members
            # The root of a volume belongs to root and may hold lost+found.
            - --data-dir=/var/lib/etcd/data
            # With its URLs in flags, a pod also starts while the file has no line for it.
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls={{ $scheme }}://$(POD_NAME).{{ $domain }}:2379
            - --initial-advertise-peer-urls={{ $scheme }}://$(POD_NAME).{{ $domain }}:2380
            - --quota-backend-bytes={{ int64 .Values.quotaBytes }}
            - --auto-compaction-retention={{ .Values.compactionRetention }}
            - --auto-disarm-nospace
            {{- if .Values.tls.enabled }}
            - --certs=/etc/quord/member-tls
            # DNS learns a pod's new address late, and a mesh or NAT hides it. So a peer is known by
            # its certificate alone: all members share one, and no client's has a member's name.
            - --peer-skip-client-san-verification
            - --peer-cert-allowed-hostname={{ $name }}-0.{{ $domain }}
            {{- end }}
            {{- with .Values.expectedClusterId }}
            - --expected-cluster-id={{ . }}
            {{- end }}
            {{- if .Values.backup.enabled }}
            - {{ print "--backup-destination=" .Values.backup.destination | quote }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
            {{- if $recovery.force }}
            - --force-new-cluster
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # These let `kubectl exec POD -- quordctl` work without flags.
            - { name: ETCDCTL_ENDPOINTS, value: "{{ $scheme }}://$(POD_NAME).{{ $domain }}:2379" }
            {{- if .Values.tls.enabled }}
            - { name: ETCDCTL_CERTS, value: /etc/quord/admin-tls }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- if .Values.backup.enabled }}
          {{- include "quord.backupCredentials" . | nindent 10 }}
          {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # A member answers /livez while its database opens. This covers a slow start of the process.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
          # A lost quorum and a full database do not fail /livez, because a restart fixes neither.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/etcd }
            # The kubelet updates a mounted folder, but never a file that is mounted with subPath.
            - { name: members, mountPath: /etc/quord/members, readOnly: true }
            {{- if .Values.tls.enabled }}
            {{- include "quord.certificateMount" "member" | nindent 12 }}
            {{- include "quord.certificateMount" "admin" | nindent 12 }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: members
          configMap: { name: {{ $name }}-members }
        {{- if .Values.tls.enabled }}
        {{- include "quord.certificateVolume" (list . "member") | nindent 8 }}
        {{- include "quord.certificateVolume" (list . "admin") | nindent 8 }}
        {{- end }}
        {{- if and .Values.restore.from .Values.backup.encryptionSecret }}
        {{- include "quord.encryptionVolume" . | nindent 8 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
