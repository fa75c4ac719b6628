package ciphers;

import java.security.GeneralSecurityException;
import javax.crypto.Cipher;
import javax.crypto.spec.*;
import org.apache.tsfile.encrypt.*;
import org.apache.tsfile.file.metadata.enums.EncryptionType;

/** The library has no built-in cipher and loads one by class name. This one is only fit for generating a test file. */
public class Aes implements IEncrypt, IEncryptor, IDecryptor {
  private final SecretKeySpec key;

  public Aes(byte[] key) {
    this.key = new SecretKeySpec(key, "AES");
  }

  public IDecryptor getDecryptor() {
    return this;
  }

  public IEncryptor getEncryptor() {
    return this;
  }

  public EncryptionType getEncryptionType() {
    return EncryptionType.AES128;
  }

  public byte[] encrypt(byte[] data) {
    return encrypt(data, 0, data.length);
  }

  public byte[] decrypt(byte[] data) {
    return encrypt(data);
  }

  public byte[] decrypt(byte[] data, int offset, int size) {
    return encrypt(data, offset, size);
  }

  public byte[] encrypt(byte[] data, int offset, int size) {
    try {
      Cipher cipher = Cipher.getInstance("AES/CTR/NoPadding");
      cipher.init(Cipher.ENCRYPT_MODE, key, new IvParameterSpec(new byte[16]));
      return cipher.doFinal(data, offset, size);
    } catch (GeneralSecurityException error) {
      throw new IllegalStateException(error);
    }
  }
}
