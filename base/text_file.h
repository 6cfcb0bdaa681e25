// Text files as people save them: with a byte-order mark, as UTF-16, with the line ends of Windows,
// with no-break spaces that came along from a web page.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace keelson {

// What becomes of a no-break space between two words, such as in "5 km".
enum class InnerSpaces {
  kReplace,
  // It stays, unless the file has another one as indentation or beside a separator. Such a file was
  // copied from a page on which every blank is a no-break space.
  kKeep,
};

// Returns the text of a file whose content is `bytes`: UTF-8 without a byte-order mark, in which
// '\n' ends each line. Outside of quotes, no-break spaces become blanks and invisible characters
// (zero-width spaces, byte-order marks between joined files) go. A quote begins behind a blank or
// one of =:,([{ and ends with its line at the latest; what is quoted stays as it is.
//
// InvalidArgument for another encoding and for binary data. The message begins with the line ("line
// 3: ...") where there is one; callers put the file's name before it.
absl::StatusOr<std::string> TextOfFile(std::string bytes,
                                       InnerSpaces inner = InnerSpaces::kReplace);

}  // namespace keelson
