// An image on its way from `docker save` on one machine to `docker load` on another.
#include "cluster/api/layer_archive.h"

#include <map>
#include <utility>

#include "cluster/api/outgoing_layers.h"
#include "cluster/api/tar_stream.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace keelson::api {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Key;
using NamedTexts = std::map<std::string, std::string>;

engine::ByteSource BytesOf(const std::string& text) {
  return [rest = text]() mutable { return std::exchange(rest, ""); };
}

absl::StatusOr<std::string> ReadToEnd(const engine::ByteSource& source) {
  std::string all;
  while (true) {
    const auto part = source();
    if (!part.ok()) return part.status();
    if (part->empty()) return all;
    all += *part;
  }
}

std::string TarWith(NamedTexts files, TarCompression compression = TarCompression::kNone) {
  const auto next = [&files]() -> std::optional<TarFile> {
    if (files.empty()) return std::nullopt;
    const auto file = files.extract(files.begin());
    return TarFile{file.key(), std::ssize(file.mapped()), BytesOf(file.mapped())};
  };
  return ReadToEnd(WriteTar(next, compression)).value();
}

NamedTexts FilesOfTar(const engine::ByteSource& archive) {
  TarReader reader(archive);
  NamedTexts files;
  while (const auto entry = reader.Next().value()) {
    files[entry->name] = ReadToEnd([&reader] { return reader.Read(); }).value();
  }
  return files;
}

absl::StatusOr<SavedImage> SavedFrom(const std::string& archive) {
  return SavedImage::Save([&archive](const engine::ByteSink& sink) {
    sink(archive);
    return absl::OkStatus();
  });
}

// The archive has the upper layer first, as `docker save` may write it.
NamedTexts TwoLayers(const std::string& lower, const std::string& upper) {
  return {{"blobs/1", upper},
          {"blobs/2", lower},
          {"blobs/3", R"({"rootfs":{"diff_ids":["sha256:lower","sha256:upper"]}})"},
          {"manifest.json",
           R"([{"Config":"blobs/3","RepoTags":["web:1"],"Layers":["blobs/2","blobs/1"]}])"}};
}

SavedImage ImageWith(const std::string& lower, const std::string& upper) {
  return SavedFrom(TarWith(TwoLayers(lower, upper))).value();
}

TEST(LayerArchiveTest, AnOmittedLayerIsListedButNotSent) {
  const SavedImage image = ImageWith("base", "change");
  EXPECT_THAT(image.digests(), ElementsAre("sha256:lower", "sha256:upper"));
  NamedTexts loaded = FilesOfTar(UnpackLayers(PackLayers(image, 1, nullptr), {}, 0));
  EXPECT_THAT(loaded, ElementsAre(Key("config.json"), Key("layer-1"), Key("manifest.json")));
  EXPECT_EQ(loaded["layer-1"], "change");
  EXPECT_EQ(loaded["manifest.json"],
            R"([{"Config":"config.json","Layers":["layer-0","layer-1"]}])");
}

TEST(LayerArchiveTest, TheReceiverAddsOmittedLayersFromItsOwnImage) {
  const auto packed = PackLayers(ImageWith("base", "new"), 1, nullptr);
  NamedTexts loaded = FilesOfTar(UnpackLayers(packed, ImageWith("base, compressed", "old"), 1));
  EXPECT_EQ(loaded["layer-0"], "base, compressed");
  EXPECT_EQ(loaded["layer-1"], "new");
}

TEST(LayerArchiveTest, LayersAreCompressedAndProgressReachesItsTotal) {
  const std::string layer(1 << 20, 'x');
  std::pair<int64_t, int64_t> last;
  const auto note = [&last](int64_t done, int64_t total) { last = {done, total}; };
  const std::string packed = ReadToEnd(PackLayers(ImageWith(layer, "top"), 0, note)).value();
  EXPECT_LT(packed.size(), layer.size() / 100);
  EXPECT_GT(last.first, std::ssize(layer));
  EXPECT_EQ(last.first, last.second);
  EXPECT_TRUE(FilesOfTar(UnpackLayers(BytesOf(packed), {}, 0))["layer-0"] == layer);
}

TEST(LayerArchiveTest, AnInterruptedArchiveFailsInsteadOfLoading) {
  const std::string packed = ReadToEnd(PackLayers(ImageWith("base", "top"), 0, nullptr)).value();
  for (const std::string& cut : {std::string(), packed.substr(0, packed.size() / 2),
                                 TarWith({{"layer-0", "base"}}, TarCompression::kZstd)}) {
    EXPECT_TRUE(absl::IsDataLoss(ReadToEnd(UnpackLayers(BytesOf(cut), {}, 0)).status()));
  }
}

TEST(LayerArchiveTest, TheTagsOfASenderDoNotReachTheEngine) {
  NamedTexts sent = {
      {"config.json", "{}"},
      {"layer-0", "base"},
      {"manifest.json",
       R"([{"Config":"config.json","RepoTags":["shop-web:latest"],"Layers":["layer-0"]}])"}};
  EXPECT_EQ(FilesOfTar(UnpackLayers(BytesOf(TarWith(sent)), {}, 0))["manifest.json"],
            R"([{"Config":"config.json","Layers":["layer-0"]}])");
  for (const char* name : {"index.json", "./manifest.json", "layer-0/../index.json"}) {
    sent[name] = "{}";
    EXPECT_FALSE(ReadToEnd(UnpackLayers(BytesOf(TarWith(sent)), {}, 0)).ok()) << name;
    sent.erase(name);
  }
}

TEST(LayerArchiveTest, AWholeImageKeepsItsLayersAndLosesItsTags) {
  NamedTexts sent = TwoLayers("base", "top");
  sent["index.json"] = sent["repositories"] = "web:1";
  NamedTexts loaded = FilesOfTar(WithoutTags(BytesOf(TarWith(sent))));
  EXPECT_FALSE(loaded.contains("index.json") || loaded.contains("repositories"));
  EXPECT_EQ(loaded["manifest.json"], R"([{"Config":"file-2","Layers":["file-1","file-0"]}])");
  EXPECT_EQ(loaded["file-1"], "base");
  for (const char* name : {"blobs/1", "manifest.json"}) {
    sent.erase(name);
    EXPECT_TRUE(absl::IsDataLoss(ReadToEnd(WithoutTags(BytesOf(TarWith(sent)))).status()));
  }
}

TEST(LayerArchiveTest, TheErrorOfTheSenderReachesTheReceiver) {
  const absl::Status gone = absl::UnavailableError("the peer is gone");
  const auto source = [&gone]() -> absl::StatusOr<std::string> { return gone; };
  EXPECT_EQ(ReadToEnd(UnpackLayers(source, {}, 0)).status(), gone);
}

TEST(LayerArchiveTest, ASavedImageThatLacksALayerIsRefused) {
  NamedTexts files = TwoLayers("base", "top");
  files.erase("blobs/2");
  EXPECT_THAT(SavedFrom(TarWith(files)).status().ToString(), HasSubstr("lacks \"blobs/2\""));
}

class OutgoingLayersTest : public ::testing::Test {
 protected:
  // Uploads the image without its lower layer. The engine reads only the first part.
  void Upload(OutgoingLayers& outgoing, const absl::StatusOr<std::string>& result) const {
    const auto load = [&result](const engine::ByteSource& packed) {
      EXPECT_TRUE(packed().ok());
      return result;
    };
    const auto parts = [text = uploaded_]() mutable {
      const std::string part = text.substr(0, 10);
      text.erase(0, part.size());
      return part;
    };
    EXPECT_EQ(outgoing.LoadAndKeep(1, parts, load), result);
  }

  absl::StatusOr<engine::ByteSource> Open(OutgoingLayers& outgoing, size_t omitted) {
    const auto save = [this](const engine::ByteSink& sink) {
      ++exports_;
      sink(TarWith(TwoLayers("base", "exported")));
      return absl::OkStatus();
    };
    return outgoing.Open(id_, omitted, save, [](int64_t, int64_t) {});
  }

  const std::string id_ = "sha256:" + std::string(64, '1');
  const std::string uploaded_ = ReadToEnd(PackLayers(ImageWith("base", "top"), 1, nullptr)).value();
  int exports_ = 0;
};

TEST_F(OutgoingLayersTest, AnUploadIsPassedOnWithoutAnExport) {
  OutgoingLayers outgoing;
  Upload(outgoing, id_);
  EXPECT_EQ(ReadToEnd(Open(outgoing, 1).value()).value(), uploaded_);
  EXPECT_EQ(exports_, 0);
}

TEST_F(OutgoingLayersTest, AHostThatLacksOtherLayersGetsAnExport) {
  OutgoingLayers outgoing;
  Upload(outgoing, id_);
  EXPECT_EQ(FilesOfTar(Open(outgoing, 0).value())["layer-0"], "base");
}

TEST_F(OutgoingLayersTest, AnUploadThatDidNotLoadIsNotPassedOn) {
  OutgoingLayers outgoing;
  Upload(outgoing, absl::DataLossError("the archive is damaged"));
  EXPECT_EQ(FilesOfTar(Open(outgoing, 1).value())["layer-1"], "exported");
}

TEST_F(OutgoingLayersTest, AnExpiredUploadIsNotPassedOn) {
  OutgoingLayers outgoing(std::chrono::milliseconds(0));
  Upload(outgoing, id_);
  EXPECT_EQ(FilesOfTar(Open(outgoing, 1).value())["layer-1"], "exported");
}

TEST_F(OutgoingLayersTest, OnlyRequestsThatOverlapShareAnExport) {
  OutgoingLayers outgoing;
  {
    const engine::ByteSource whole = Open(outgoing, 0).value();
    const engine::ByteSource upper = Open(outgoing, 1).value();
    EXPECT_EQ(FilesOfTar(whole).size(), FilesOfTar(upper).size() + 1);
    EXPECT_EQ(exports_, 1);
  }
  EXPECT_TRUE(Open(outgoing, 0).ok());
  EXPECT_EQ(exports_, 2);
}

TEST_F(OutgoingLayersTest, ARequestThatOmitsMoreLayersThanTheImageHasIsRefused) {
  OutgoingLayers outgoing;
  EXPECT_TRUE(absl::IsInvalidArgument(Open(outgoing, 3).status()));
}

}  // namespace
}  // namespace keelson::api
