import { expect, it } from "vitest";
import { chooseEncoding } from "../src/text/encoding.ts";

/** Returns the encoding that is chosen for a header which is saved in a code page. */
async function chosenFor(header: string, codePage: string): Promise<string | undefined> {
  const letters = new TextDecoder(codePage).decode(Uint8Array.from({ length: 256 }, (_, byte) => byte));
  const bytes = Uint8Array.from(`Time;${header}\n2026-01-01;1\n`, (letter) => letters.indexOf(letter));
  async function* read(): AsyncGenerator<Uint8Array> {
    yield bytes;
  }
  return (await chooseEncoding(bytes, read, undefined))?.encoding;
}

it.each([
  ...["Przepływ", "Prąd", "Zużycie", "Ciśnienie", "Wilgotność"],
  ...["Čas", "Počet", "Průtok", "Napětí", "Příkon", "Spotřeba", "Veľkosť"],
  ...["Idő", "Hőmérséklet", "Temperatură", "Maşina"],
])("does not read the Central European %s as Western", async (header) => {
  expect(await chosenFor(header, "windows-1250")).toBeUndefined();
});

it.each([
  ...["Zähler;Außentemperatur (°C);Durchfluß m³h;ft³min", "Lumière;Température extérieure;Cœur;Où;Système;Mètre"],
  ...[
    "Umidità;Lunedì;Più;LunedìMattina;Caffè",
    "Año;Presión;¿Activo?;Nºserie;1ºpiso",
    "Tensão;Medições;Manhã;Potência",
  ],
  ...["Strøm;Køer;Spænding;Hastighed på;Højde", "Võimsus;Rõhk", "Loftþrýstingur"],
])("reads %s as windows-1252", async (header) => {
  expect(await chosenFor(header, "windows-1252")).toBe("windows-1252");
});
