apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ringtide
spec:
  template:
    spec:
      initContainers:
        - name: restore
          image: ringtide
          command:
            - sh
            - -euc
            # The configuration supplies the seeds and the cluster name. Other pods copy their replicas from the seeds.
            - |
              . "$SETTINGS/configure.sh"
              [ "$role" = seed ] || exit 0
              [ ! -e /etc/ringtide-backup/key ] || set -- --key-file /etc/ringtide-backup/key
              exec ringtide restore --from "$FROM" --backup "$BACKUP" --if-empty "$@"
          workingDir: /ringtide
          envFrom:
            # AWS_* for S3.
            - secretRef: { name: ringtide-backup }
          env:
            - name: FROM
              valueFrom:
                configMapKeyRef: { name: ringtide-restore, key: from }
            # An explicit number, because "the newest" could be a different backup for a pod that starts later.
            - name: BACKUP
              valueFrom:
                configMapKeyRef: { name: ringtide-restore, key: backup }
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: REPLACED_POD
              valueFrom:
                configMapKeyRef: { name: ringtide-replace, key: pod, optional: true }
            - name: REPLACED_NODE
              valueFrom:
                configMapKeyRef: { name: ringtide-replace, key: node, optional: true }
            - { name: SETTINGS, value: /etc/ringtide }
            - { name: SECRETS, value: /etc/ringtide-secrets }
          resources:
            requests: { cpu: "1", memory: 1536Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: home, mountPath: /ringtide }
            - { name: data, mountPath: /ringtide/data }
            - { name: settings, mountPath: /etc/ringtide, readOnly: true }
            - { name: secrets, mountPath: /etc/ringtide-secrets, readOnly: true }
            - { name: backup-key, mountPath: /etc/ringtide-backup, readOnly: true }
      volumes:
        - name: backup-key
          secret: { secretName: ringtide-backup-key, defaultMode: 288, optional: true }
