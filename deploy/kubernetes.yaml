# Three Flotilla servers. docs/reference/kubernetes.md explains each choice and says what to prepare.
apiVersion: v1
kind: Service
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  # Headless: each server has a name of its own, by which the others and all clients dial it.
  clusterIP: None
  # Servers must find each other before they are ready: they only get ready together.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: flotilla }
  ports:
    - { name: peers, port: 7101 }
    - { name: http, port: 7201 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla
spec:
  # Of three servers, one may be away.
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: flotilla }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
  labels: { app.kubernetes.io/name: flotilla }
spec:
  serviceName: flotilla
  replicas: 3
  # Not OrderedReady: after an outage the first server is ready only once a second one runs.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: flotilla }
  template:
    metadata:
      labels: { app.kubernetes.io/name: flotilla }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Otherwise each mount visits every file, and each tenant is a file.
        fsGroupChangePolicy: OnRootMismatch
        # The Pod Security Standard "restricted" demands a profile.
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: flotilla }
      containers:
        - name: flotilla
          image: registry.example/flotilla:0.12.0
          args: [serve]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: FLOTILLA_NODE_NAME, value: $(POD_NAME) }
            - { name: FLOTILLA_LISTEN, value: 'wss://0.0.0.0:7101' }
            - { name: FLOTILLA_ADVERTISE, value: 'wss://$(POD_NAME).flotilla.$(POD_NAMESPACE).svc:7101' }
            - name: FLOTILLA_SEEDS
              value: >-
                wss://flotilla-0.flotilla.$(POD_NAMESPACE).svc:7101,
                wss://flotilla-1.flotilla.$(POD_NAMESPACE).svc:7101,
                wss://flotilla-2.flotilla.$(POD_NAMESPACE).svc:7101
            # Pods with empty volumes join the cluster and never found one. Only the very first start sets this to false.
            - { name: FLOTILLA_EXISTING_CLUSTER, value: 'true' }
            # Kubernetes keeps the volume of a pod that was scaled away, and gives it to the next pod of that name.
            - { name: FLOTILLA_REJOIN_AFTER_REMOVAL, value: 'true' }
            - { name: FLOTILLA_HTTP, value: 'http://0.0.0.0:7201' }
            - { name: FLOTILLA_DATA_FOLDER, value: /var/lib/flotilla/data }
            - { name: FLOTILLA_TLS_CA, value: /etc/flotilla/certificates/ca.pem }
            - { name: FLOTILLA_TLS_CERT, value: /etc/flotilla/certificates/$(POD_NAME).cert.pem }
            - { name: FLOTILLA_TLS_KEY, value: /etc/flotilla/key.pem }
            - { name: FLOTILLA_LOG_FORMAT, value: json }
            # For commands that are typed in the container.
            - { name: FLOTILLA_ENDPOINTS, value: $(FLOTILLA_SEEDS) }
            # Those commands take tenants out of a backup into temporary files, and only the volume can be written.
            - { name: TMPDIR, value: /var/lib/flotilla }
          ports:
            - { name: peers, containerPort: 7101 }
            - { name: http, containerPort: 7201 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            # The quota follows the limit, so the request must promise as much. About half of it is for keys and values.
            requests: { cpu: 500m, memory: 2Gi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/flotilla }
            - { name: certificates, mountPath: /etc/flotilla/certificates, readOnly: true }
            # Of the secret, the container sees its own key only.
            - { name: keys, mountPath: /etc/flotilla/key.pem, subPathExpr: $(POD_NAME).key.pem, readOnly: true }
      volumes:
        - name: certificates
          configMap: { name: flotilla-certificates }
        - name: keys
          secret: { secretName: flotilla-tls, defaultMode: 288 } # 0440
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
