#include "blobs/blob_cipher.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>

#include "base/status.h"
#include "blobs/blob_readers.h"

namespace skiff::blobs {
namespace {

constexpr int64_t kCipherChunkBytes = 256 << 10;
constexpr int kTagBytes = 16;
constexpr int64_t kStoredChunkBytes = kCipherChunkBytes + kTagBytes;

// Encrypts or decrypts in place. The last kTagBytes of `chunk` are the tag.
bool TransformChunk(const std::string& key, uint64_t number, bool encrypt, std::string* chunk) {
  unsigned char nonce[12] = {};
  for (size_t i = 0; i < sizeof number; ++i) nonce[i] = static_cast<unsigned char>(number >> 8 * i);
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owned(EVP_CIPHER_CTX_new(),
                                                                         EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const context = owned.get();
  auto* const data = reinterpret_cast<unsigned char*>(chunk->data());
  const int size = static_cast<int>(chunk->size()) - kTagBytes;
  int count = 0;
  return context != nullptr && size > 0 &&
         EVP_CipherInit_ex(context, EVP_aes_256_gcm(), nullptr,
                           reinterpret_cast<const unsigned char*>(key.data()), nonce,
                           encrypt ? 1 : 0) == 1 &&
         EVP_CipherUpdate(context, data, &count, data, size) == 1 &&
         (encrypt ||
          EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, kTagBytes, data + size) == 1) &&
         EVP_CipherFinal_ex(context, data + size, &count) == 1 &&
         (!encrypt ||
          EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, kTagBytes, data + size) == 1);
}

class DecryptingReader final : public BlobReader {
 public:
  DecryptingReader(std::unique_ptr<BlobReader> encrypted, std::string key, int64_t size)
      : encrypted_(std::move(encrypted)), key_(std::move(key)), size_(size) {}

  int64_t size() const override { return size_; }

  absl::StatusOr<absl::string_view> ReadAt(int64_t offset, int64_t wanted) override {
    const int64_t number = offset / kCipherChunkBytes;
    if (number != number_) {
      number_ = -1;
      chunk_.clear();
      const int64_t start = number * kStoredChunkBytes;
      if (encrypted_->size() != EncryptedSize(size_)) return Damaged();
      // A reader of ranges then fetches several chunks in one request.
      if (wanted > kCipherChunkBytes) {
        SKIFF_RETURN_IF_ERROR(
            encrypted_->ReadAt(start, EncryptedSize(wanted + kCipherChunkBytes)).status());
      }
      SKIFF_RETURN_IF_ERROR(AppendRange(encrypted_.get(), start, kStoredChunkBytes, &chunk_));
      if (!TransformChunk(key_, static_cast<uint64_t>(number), /*encrypt=*/false, &chunk_)) {
        return Damaged();
      }
      chunk_.resize(chunk_.size() - kTagBytes);
      number_ = number;
    }
    return absl::string_view(chunk_).substr(static_cast<size_t>(offset % kCipherChunkBytes));
  }

 private:
  static absl::Status Damaged() {
    return absl::DataLossError("the stored blob is damaged, or was encrypted with another key");
  }

  const std::unique_ptr<BlobReader> encrypted_;
  const std::string key_;
  const int64_t size_;
  int64_t number_ = -1;  // Of `chunk_`.
  std::string chunk_;
};

}  // namespace

std::string ObjectKey(absl::string_view cluster_key, absl::string_view token) {
  std::string key(32, '\0');
  const bool derived = HMAC(EVP_sha256(), cluster_key.data(), static_cast<int>(cluster_key.size()),
                            reinterpret_cast<const unsigned char*>(token.data()), token.size(),
                            reinterpret_cast<unsigned char*>(key.data()), nullptr) != nullptr;
  SKIFF_CHECK(derived);
  return key;
}

int64_t EncryptedSize(int64_t size) {
  return size + (size + kCipherChunkBytes - 1) / kCipherChunkBytes * kTagBytes;
}

absl::Status BlobEncryptor::Write(absl::string_view data) {
  while (!data.empty()) {
    const size_t count = std::min(data.size(), kCipherChunkBytes - pending_.size());
    pending_.append(data.data(), count);
    data.remove_prefix(count);
    if (pending_.size() == kCipherChunkBytes) SKIFF_RETURN_IF_ERROR(Flush());
  }
  return absl::OkStatus();
}

absl::Status BlobEncryptor::Flush() {
  if (pending_.empty()) return absl::OkStatus();
  pending_.append(kTagBytes, '\0');
  if (!TransformChunk(key_, chunks_++, /*encrypt=*/true, &pending_)) {
    return absl::InternalError("cannot encrypt the blob");
  }
  absl::Status written = sink_(pending_);
  pending_.clear();
  return written;
}

std::unique_ptr<BlobReader> Decrypt(std::unique_ptr<BlobReader> encrypted, std::string key,
                                    int64_t size) {
  return std::make_unique<DecryptingReader>(std::move(encrypted), std::move(key), size);
}

}  // namespace skiff::blobs
