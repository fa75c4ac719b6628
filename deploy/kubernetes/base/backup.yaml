apiVersion: batch/v1
kind: CronJob
metadata:
  name: ringtide-backup
spec:
  schedule: "17 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # Each retry reuses the files that earlier attempts uploaded.
      backoffLimit: 3
      # A job that hangs must not block the next one.
      activeDeadlineSeconds: 82800
      template:
        metadata:
          labels:
            app.kubernetes.io/name: ringtide
            app.kubernetes.io/component: backup
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: ringtide
              command:
                - sh
                - -euc
                # Older backups are pruned only after the new one has been verified.
                - |
                  [ ! -e /etc/ringtide-backup/key ] || set -- --key-file /etc/ringtide-backup/key
                  ringtide backup --to "$DEST" -h ringtide -p 55560 -u "$RINGTIDE_USER" "$@"
                  ringtide backup verify --newest --from "$DEST" "$@"
                  ringtide backup tidy --from "$DEST" --keep 7d,4w,12m "$@"
                  ringtide backup verify --from "$DEST" "$@"
              workingDir: /ringtide
              envFrom:
                # DEST, RINGTIDE_USER, RINGTIDE_PASSWORD, and AWS_* for S3.
                - secretRef: { name: ringtide-backup }
              resources:
                requests: { cpu: 250m, memory: 512Mi }
                limits: { memory: 1Gi }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - { name: home, mountPath: /ringtide }
                - { name: backup-key, mountPath: /etc/ringtide-backup, readOnly: true }
          volumes:
            - name: home
              emptyDir: {}
            - name: backup-key
              secret: { secretName: ringtide-backup-key, defaultMode: 288, optional: true }
