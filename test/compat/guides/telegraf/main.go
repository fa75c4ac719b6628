// Telegraf's configuration loader and agent, with only the plugins that the guide and its checks use.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/influxdata/telegraf/agent"
	"github.com/influxdata/telegraf/config"
	"github.com/influxdata/telegraf/logger"
	_ "github.com/influxdata/telegraf/plugins/inputs/cpu"
	_ "github.com/influxdata/telegraf/plugins/inputs/disk"
	_ "github.com/influxdata/telegraf/plugins/inputs/mem"
	_ "github.com/influxdata/telegraf/plugins/inputs/socket_listener"
	_ "github.com/influxdata/telegraf/plugins/inputs/system"
	_ "github.com/influxdata/telegraf/plugins/outputs/influxdb"
	_ "github.com/influxdata/telegraf/plugins/outputs/influxdb_v2"
	_ "github.com/influxdata/telegraf/plugins/outputs/iotdb"
	_ "github.com/influxdata/telegraf/plugins/parsers/influx"
)

// The arguments are configuration files.
func main() {
	settings := config.NewConfig()
	if err := settings.LoadAll(os.Args[1:]...); err != nil {
		log.Fatal(err)
	}
	if err := logger.SetupLogging(&logger.Config{Debug: settings.Agent.Debug}); err != nil {
		log.Fatal(err)
	}
	running, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := agent.NewAgent(settings).Run(running); err != nil {
		log.Fatal(err)
	}
}
