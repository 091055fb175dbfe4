// The standard headers that nearly every file of BoringSSL includes. hack/toolchain.sh compiles them once.
#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
